<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="pacemaker-3.9" crm_feature_set="3.16.1" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="ant"/><node id="2" uname="bee"/></nodes>
    <resources>
      <clone id="caches">
        <meta_attributes id="caches-meta"><nvpair id="caches-max" name="clone-max" value="1"/></meta_attributes>
        <primitive id="cache" class="ocf" provider="pacemaker" type="Dummy"/>
      </clone>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_colocation id="near" rsc="web" with-rsc="caches" score="50"/>
      <rsc_location id="at-bee" rsc="web" node="bee" score="70"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="ant" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1"><lrm_resources><lrm_resource id="cache" class="ocf" provider="pacemaker" type="Dummy">
        <lrm_rsc_op id="cache_last_0" operation_key="cache_start_0" operation="start" transition-key="1:1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" crm_feature_set="3.16.1" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
      </lrm_resource></lrm_resources></lrm>
    </node_state>
    <node_state id="2" uname="bee" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2"><lrm_resources><lrm_resource id="cache" class="ocf" provider="pacemaker" type="Dummy">
        <lrm_rsc_op id="cache_last_0" operation_key="cache_monitor_0" operation="monitor" transition-key="2:1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" crm_feature_set="3.16.1" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
      </lrm_resource></lrm_resources></lrm>
    </node_state>
  </status>
</cib>
