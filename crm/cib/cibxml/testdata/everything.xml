<?xml version="1.0"?>
<cib crm_feature_set="3.19.0" validate-with="pacemaker-3.9" epoch="12" num_updates="3" admin_epoch="1" cib-last-written="Thu Jan  1 00:00:00 2026" update-origin="alpha" update-client="crm" update-user="root" have-quorum="1" dc-uuid="1" execution-date="1767225600" no-quorum-panic="1" remote-tls-port="3121">
  <configuration>
    <!--quorate-link name="backup" purpose="heartbeat"-->
    <!--quorate-link name="lan" priority="10" disabled="true"-->
    <!--quorate-timing profile="fast" heartbeat="100ms" dead-after="1500ms" quorum-timeout="3s"-->
    <!--quorate-ports stream="5404" datagram="5405"-->
    <crm_config>
      <!--# set-->
      <cluster_property_set id="cib-bootstrap-options" score="5">
        <rule id="p-rule" boolean-op="or" score="1">
          <date_expression id="p-d1" operation="in_range" start="2026-01-01">
            <duration id="p-d1-l" months="2" years="1" weeks="3" days="4" hours="5" minutes="6" seconds="7" term="8"/>
          </date_expression>
          <date_expression id="p-d2" operation="date_spec">
            <date_spec id="p-d2-s" months="1-6" years="2026-" monthdays="1" hours="8-17" minutes="1" seconds="1" yeardays="1-100" weekyears="2026" weeks="1" weekdays="1-5" moon="0"/>
          </date_expression>
          <date_expression id="p-d3" operation="lt" end="2027-01-01"/>
        </rule>
        <nvpair id="p-1" name="no-quorum-policy" value="stop"/>
        <nvpair id-ref="p-1" name="other"/>
        <nvpair id="p-2" name="empty" value=""/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <!--# the first node: a -\- b-\-->
      <node id="1" uname="alpha" type="member" score="3" description="first">
        <!--quorate-node voter="yes"-->
        <!--quorate-node-link link="lan" address="10.0.0.1"-->
        <utilization id="n1-u">
          <nvpair id="n1-u-cpu" name="cpu" value="8"/>
        </utilization>
        <instance_attributes id="n1-a">
          <nvpair id="n1-a-rack" name="rack" value="a &lt;&amp;&gt; &quot;b&quot;&#10;&#9;&#13;"/>
        </instance_attributes>
      </node>
      <node id="2" uname="beta" note="x">
        <!--quorate-node witness="true"-->
      </node>
    </nodes>
    <resources>
      <template id="t" class="ocf" provider="heartbeat" type="Xen">
        <operations>
          <op id="t-mon" name="monitor" interval="10s"/>
        </operations>
      </template>
      <!--# db-->
      <primitive id="db" class="ocf" provider="pacemaker" type="Dummy" description="a database">
        <meta_attributes id="db-m">
          <nvpair id="db-m-1" name="target-role" value="Started"/>
        </meta_attributes>
        <meta_attributes id-ref="t-m"/>
        <instance_attributes id="db-p" score="2">
          <rule id="db-r" score="0">
            <expression id="db-r-e" attribute="#uname" operation="eq" value="alpha" type="string" value-source="literal"/>
            <rule id="db-r2" boolean-op="and">
              <expression id="db-r2-e" attribute="x" operation="defined"/>
              <expression id="db-r2-f" attribute="x" operation="eq" value=""/>
            </rule>
          </rule>
          <nvpair id="db-p-1" name="fake" value="1"/>
        </instance_attributes>
        <utilization id="db-u">
          <nvpair id="db-u-1" name="cpu" value="2"/>
        </utilization>
        <operations id="db-ops">
          <instance_attributes id="db-ops-a">
            <nvpair id="db-ops-a-1" name="x" value="1"/>
          </instance_attributes>
          <op id="db-mon" name="monitor" timeout="20s" interval="10s" on-fail="restart" role="Started">
            <instance_attributes id="db-mon-p">
              <nvpair id="db-mon-p-1" name="depth" value="1"/>
            </instance_attributes>
            <meta_attributes id="db-mon-m">
              <rule id-ref="db-r"/>
              <nvpair id="db-mon-m-1" name="enabled" value="true"/>
            </meta_attributes>
          </op>
          <op id-ref="t-mon"/>
        </operations>
      </primitive>
      <primitive id="vm" template="t">
        <operations id-ref="db-ops"/>
      </primitive>
      <group id="g" description="a group">
        <meta_attributes id="g-m">
          <nvpair id="g-m-1" name="priority" value="1"/>
        </meta_attributes>
        <primitive id="g1" class="systemd" type="a"/>
        <primitive id="g2" class="lsb" type="b" note="x"/>
      </group>
      <clone id="c">
        <group id="cg">
          <primitive id="cg1" class="ocf" provider="pacemaker" type="Dummy"/>
        </group>
      </clone>
      <master id="m">
        <primitive id="m1" class="ocf" provider="pacemaker" type="Stateful"/>
      </master>
      <bundle id="b" description="a bundle">
        <meta_attributes id="b-m">
          <nvpair id="b-m-1" name="priority" value="1"/>
        </meta_attributes>
        <podman image="img" replicas="2" replicas-per-host="1" promoted-max="1" network="host" options="-v" run-command="/run"/>
        <network ip-range-start="10.0.0.10" control-port="3121" host-interface="eth0" host-netmask="24" add-host="true">
          <port-mapping port="80" id="b-port" internal-port="8080"/>
          <port-mapping id="b-range" range="1000-2000"/>
        </network>
        <storage>
          <storage-mapping target-dir="/b" id="b-s1" source-dir="/a" options="rw"/>
          <storage-mapping id="b-s2" source-dir-root="/r" target-dir="/c"/>
        </storage>
        <primitive id="b1" class="ocf" provider="pacemaker" type="Stateful"/>
      </bundle>
    </resources>
    <constraints>
      <!--# why-->
      <rsc_location id="l1" rsc="db" role="Started" score="100" node="alpha" resource-discovery="always"/>
      <rsc_location id="l2" rsc-pattern="^d(.)">
        <rule id="l2-r" role="Promoted" score-attribute="x-%1">
          <expression id="l2-r-e" attribute="x" operation="defined"/>
        </rule>
      </rsc_location>
      <rsc_location id="l3" score="5" node="beta">
        <lifetime>
          <rule id="l3-r">
            <date_expression id="l3-r-d" operation="lt" end="2030-01-01"/>
          </rule>
        </lifetime>
        <resource_set id="l3-s" role="Started" score="7">
          <resource_ref id="db"/>
        </resource_set>
      </rsc_location>
      <rsc_colocation id="c1" score="INFINITY" rsc="db" rsc-instance="1" rsc-role="Started" with-rsc="m" with-rsc-instance="2" with-rsc-role="Promoted" node-attribute="rack" influence="true"/>
      <rsc_colocation id="c2" score="-5" note="x">
        <resource_set id="c2-s" sequential="false" require-all="true" ordering="group" action="start" kind="Optional" symmetrical="true">
          <resource_ref id="db"/>
          <resource_ref id="g"/>
        </resource_set>
        <resource_set id-ref="l3-s"/>
      </rsc_colocation>
      <rsc_order id="o1" kind="Mandatory" first="db" first-instance="0" first-action="start" then="g" then-instance="1" then-action="start" symmetrical="true" require-all="false"/>
      <rsc_order id="o2" score="0" first="db" then="c"/>
      <rsc_colocation id="c3" score-attribute="attr" rsc="db" with-rsc="g"/>
      <rsc_ticket id="t1" rsc="db" rsc-role="Started" ticket="T" loss-policy="fence"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="f1" target="alpha" index="1" devices="st1,st2" note="x"/>
      <fencing-level id="f2" target-pattern="^b" index="2" devices="st1"/>
      <fencing-level id="f3" target-attribute="rack" target-value="a" index="1" devices="st1"/>
    </fencing-topology>
    <rsc_defaults>
      <meta_attributes id="rd">
        <rule id="rd-r" score="1">
          <rsc_expression id="rd-r-e" class="ocf" provider="heartbeat" type="x"/>
          <rsc_expression id="rd-r-f"/>
        </rule>
        <nvpair id="rd-1" name="resource-stickiness" value="1"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="od">
        <rule id="od-r" score="1">
          <op_expression id="od-r-e" name="monitor" interval="10s"/>
        </rule>
        <nvpair id="od-1" name="timeout" value="1"/>
      </meta_attributes>
    </op_defaults>
    <acls>
      <!--# role-->
      <acl_role id="ar" description="a role">
        <acl_permission id="ar-1" kind="read" xpath="//x[@a='b']" description="d"/>
        <acl_permission id="ar-2" kind="write" reference="db"/>
        <acl_permission id="ar-3" kind="deny" object-type="nvpair" attribute="value"/>
        <write id="ar-4" ref="db" attribute="x"/>
        <read id="ar-5" tag="nvpair"/>
        <acl_right verb="operator" on="db"/>
        <acl_right verb="fence:request"/>
      </acl_role>
      <!--# user-->
      <acl_user id="old">
        <role_ref id="ar"/>
        <deny id="old-1" xpath="/cib"/>
      </acl_user>
      <!--# target-->
      <acl_target id="alice" name="al ice">
        <role id="ar"/>
      </acl_target>
      <acl_group id="ops">
        <role id="ar"/>
      </acl_group>
    </acls>
    <tags>
      <!--# tag-->
      <tag id="tag">
        <obj_ref id="db"/>
        <obj_ref id="g"/>
      </tag>
    </tags>
    <alerts>
      <!--# alert-->
      <alert id="al" description="an alert" path="/bin/true">
        <meta_attributes id="al-m">
          <nvpair id="al-m-1" name="timeout" value="15s"/>
        </meta_attributes>
        <instance_attributes id="al-p">
          <nvpair id="al-p-1" name="a" value="b"/>
        </instance_attributes>
        <select>
          <select_nodes/>
          <select_fencing/>
          <select_resources/>
          <select_attributes>
            <attribute id="al-s-1" name="standby"/>
          </select_attributes>
        </select>
        <recipient id="al-r" value="me" description="r">
          <meta_attributes id="al-r-m">
            <nvpair id="al-r-m-1" name="timeout" value="1s"/>
          </meta_attributes>
          <instance_attributes id="al-r-p">
            <nvpair id="al-r-p-1" name="c" value="d"/>
          </instance_attributes>
        </recipient>
      </alert>
    </alerts>
  </configuration>
  <status>
    <node_state remote_node="true" id="1" uname="alpha" node_fenced="0" node_in_maintenance="0" connection_host="beta" in_ccm="true" crmd="online" crm-debug-origin="x" join="member" expected="member" shutdown="0">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-x" name="x" value="1"/>
        </instance_attributes>
        <utilization id="status-1-u">
          <nvpair id="status-1-u-cpu" name="cpu" value="4"/>
        </utilization>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy" container="vm" shutdown-lock="5" other="1">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm-debug-origin="y" crm_feature_set="3.19.0" transition-key="1:2:0:u" transition-magic="0:0;1:2:0:u" exit-reason="none" on_node="alpha" call-id="-7" rc-code="0" op-status="-1" interval="0" last-rc-change="1" last-run="2" exec-time="3" queue-time="4" migrate_source="beta" migrate_target="alpha" op-digest="d1" op-force-restart=" state " op-restart-digest="d2" op-secure-params=" password " op-secure-digest="d3" other="2"/>
            <lrm_rsc_op id="db_monitor_1" operation="monitor" rc-code="0" interval="10000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="beta">
      <lrm id="2">
        <lrm_resources/>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="T" granted="true" standby="false" last-granted="1" own="x"/>
    </tickets>
  </status>
</cib>
