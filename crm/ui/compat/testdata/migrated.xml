<cib admin_epoch="0" epoch="10" num_updates="0" validate-with="pacemaker-3.9" crm_feature_set="3.16.1" have-quorum="1">
 <configuration>
  <crm_config/>
  <nodes>
   <node id="1" uname="node1"/>
   <node id="4" uname="node4">
    <instance_attributes id="node4-a">
     <nvpair id="nv-17" name="standby" value="on"/>
    </instance_attributes>
   </node>
  </nodes>
  <resources>
   <primitive id="p01" class="ocf" provider="pacemaker" type="Dummy">
    <operations>
     <op id="p01-monitor-20s57" name="monitor" interval="20s" role="Stopped"/>
    </operations>
   </primitive>
  </resources>
  <constraints/>
 </configuration>
 <status>
  <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
   <lrm id="1">
    <lrm_resources>
     <lrm_resource id="p01" class="ocf" provider="pacemaker" type="Dummy">
      <lrm_rsc_op id="p01_last_failure_0" operation_key="p01_migrate_to_0" operation="migrate_to" crm_feature_set="3.16.1" transition-key="8:7:0:u" transition-magic="4:1;8:7:0:u" on_node="node1" call-id="12" rc-code="1" op-status="4" last-rc-change="1700000056" migrate_source="node1" migrate_target="node4"/>
     </lrm_resource>
    </lrm_resources>
   </lrm>
  </node_state>
  <node_state id="4" uname="node4" in_ccm="true" crmd="online" join="member" expected="member">
   <lrm id="4">
    <lrm_resources>
     <lrm_resource id="fencer" class="stonith" type="fence_dummy">
      <lrm_rsc_op id="fencer_last_0" operation_key="fencer_start_0" crm_feature_set="3.16.1" transition-key="6:7:0:u" transition-magic="0:0;6:7:0:u" on_node="node4" call-id="1"/>
     </lrm_resource>
    </lrm_resources>
   </lrm>
  </node_state>
 </status>
</cib>
