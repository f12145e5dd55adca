# The modules pacemaker_* of the collection community.general. What they have done is checked with the tools.
- hosts: localhost
  gather_facts: false
  vars:
    ansible_python_interpreter: /usr/bin/python3
    ansible_pipelining: true
    locate: crm_resource --wait && crm_resource --resource web --locate --quiet
  tasks:
    - name: create a resource in a group
      community.general.pacemaker_resource: &web
        name: web
        resource_type: {resource_standard: ocf, resource_provider: heartbeat, resource_name: Dummy}
        resource_option: [fake=one]
        resource_meta: [resource-stickiness=50]
        resource_operation: [{operation_action: monitor, operation_option: [interval=20s]}]
        resource_argument: {argument_action: group, argument_option: [site]}
        wait: 60
      register: first
    - shell: "{{ locate }}"
      register: place
    - name: create it again
      community.general.pacemaker_resource: *web
      register: again
    - community.general.pacemaker_info:
      register: info
    - assert:
        that:
          - first is changed
          - again is not changed
          - place.stdout in ['a', 'b', 'c']
          - info.resource_info.groups[0].member_ids == ['web']
          - info.cluster_info.cluster_name == 'demo'
          - info.cluster_info.nodes | map(attribute='name') | sort == ['a', 'b', 'c']

    - community.general.pacemaker_resource: {name: web, state: disabled}
    - shell: place=$({{ locate }}) && test -z "$place"
    - community.general.pacemaker_resource: {name: web, state: enabled}
    - shell: |
        set -e
        crm_resource --resource web --fail --node "$({{ locate }})"
        crm_resource --wait
        crm_mon -1 --failcounts | grep fail-count
    - community.general.pacemaker_cluster: {state: cleanup}
    - shell: "! crm_mon -1 --failcounts | grep fail-count"

    - community.general.pacemaker_resource: {name: web, state: absent}
    - shell: "! cibadmin --query --scope resources | grep web"

    - community.general.pacemaker_cluster: {state: maintenance}
    - shell: test "$(crm_attribute --name maintenance-mode --query --quiet)" = true
