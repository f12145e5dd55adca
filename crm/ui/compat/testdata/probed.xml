<cib admin_epoch="0" epoch="10" num_updates="0" validate-with="pacemaker-3.9" crm_feature_set="3.16.1">
 <configuration>
  <crm_config/>
  <nodes>
   <node id="2" uname="node2"/>
  </nodes>
  <resources>
   <group id="g06">
    <primitive id="p06" class="ocf" provider="pacemaker" type="Dummy"/>
   </group>
  </resources>
  <constraints/>
 </configuration>
 <status>
  <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
   <lrm id="2">
    <lrm_resources>
     <lrm_resource id="p06" class="ocf" provider="pacemaker" type="Dummy">
      <lrm_rsc_op id="p06_last_0" operation_key="p06_stop_0" operation="stop" crm_feature_set="3.16.1" transition-key="26:7:0:u" transition-magic="-1:193;26:7:0:u" on_node="node2" call-id="-1" rc-code="193" op-status="-1"/>
     </lrm_resource>
    </lrm_resources>
   </lrm>
  </node_state>
 </status>
</cib>
