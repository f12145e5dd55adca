<cib validate-with="pacemaker-3.9" crm_feature_set="3.19.0" admin_epoch="0" epoch="7" num_updates="0" have-quorum="1" dc-uuid="1" execution-date="1700000000">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options">
      <nvpair id="o1" name="placement-strategy" value="balanced"/>
    </cluster_property_set></crm_config>
    <nodes>
      <node id="1" uname="alpha"><utilization id="u1"><nvpair id="u1-m" name="memory" value="64"/></utilization></node>
      <node id="2" uname="beta"><utilization id="u2"><nvpair id="u2-m" name="memory" value="32"/></utilization></node>
      <node id="3" uname="gamma"/>
    </nodes>
    <resources>
      <primitive id="fence" class="stonith" type="fence_dummy"/>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
        <utilization id="web-u"><nvpair id="web-m" name="memory" value="16"/></utilization>
        <operations><op id="web-mon" name="monitor" interval="10s"/></operations>
      </primitive>
      <clone id="data"><meta_attributes id="data-m"><nvpair id="data-m-p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="web-likes-alpha" rsc="web" node="alpha" score="100"/>
      <rsc_location id="master-alpha" rsc="data" role="Promoted" node="alpha" score="50"/>
      <rsc_ticket id="web-needs-t" rsc="web" ticket="t" loss-policy="stop"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
      <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
        <lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" call-id="5" rc-code="0" op-status="0" interval="0" last-rc-change="1699990000" exec-time="20" queue-time="1" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"/>
        <lrm_rsc_op id="web_monitor_10000" operation_key="web_monitor_10000" operation="monitor" call-id="6" rc-code="0" op-status="0" interval="10000" last-rc-change="1699990001" exec-time="10" queue-time="0" transition-key="2:1:0:x" transition-magic="0:0;2:1:0:x"/>
      </lrm_resource>
      <lrm_resource id="fence" class="stonith" type="fence_dummy">
        <lrm_rsc_op id="fence_last_0" operation_key="fence_start_0" operation="start" call-id="7" rc-code="0" op-status="0" interval="0" last-rc-change="1699990000" exec-time="20" queue-time="1" transition-key="3:1:0:x" transition-magic="0:0;3:1:0:x"/>
      </lrm_resource>
    </lrm_resources></lrm></node_state>
    <node_state id="2" uname="beta" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="2"><lrm_resources/></lrm></node_state>
    <node_state id="3" uname="gamma" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="3"><lrm_resources/></lrm></node_state>
    <tickets><ticket_state id="t" granted="true"/></tickets>
  </status>
</cib>
