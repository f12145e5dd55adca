<cib admin_epoch="0" epoch="10" num_updates="0" validate-with="pacemaker-3.9" crm_feature_set="3.16.1" have-quorum="1" dc-uuid="1">
<configuration>
<crm_config>
<cluster_property_set id="o">
<nvpair id="o1" name="stonith-enabled" value="false"/>
</cluster_property_set>
</crm_config>
<nodes>
<node id="1" uname="n1"/>
</nodes>
<resources>
<primitive id="rem1" class="ocf" provider="pacemaker" type="remote">
<instance_attributes id="rp">
<nvpair id="rp1" name="server" value="x"/>
</instance_attributes>
</primitive>
<clone id="c">
<meta_attributes id="t-m">
<nvpair id="t-cm" name="clone-max" value="0"/>
</meta_attributes>
<primitive id="r" class="ocf" provider="pacemaker" type="Dummy">
<operations>
<op id="r-mon" name="monitor" interval="10s"/>
</operations>
</primitive>
</clone>
</resources>
<constraints>
</constraints>
</configuration>
<status>
<node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="1">
<lrm_resources>
<lrm_resource id="rem1" class="ocf" provider="pacemaker" type="remote">
<lrm_rsc_op id="rem1_last_0" operation_key="rem1_start_0" operation="start" crm_feature_set="3.16.1" transition-key="1:1:0:00000000-0000-0000-0000-000000000001" transition-magic="0:0;1:1:0:00000000-0000-0000-0000-000000000001" on_node="n1" call-id="1" interval="0" rc-code="0" op-status="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
</lrm_resource>
</lrm_resources>
</lrm>
</node_state>
<node_state id="rem1" uname="rem1" remote_node="true" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="rem1">
<lrm_resources>
<lrm_resource id="r" class="ocf" provider="pacemaker" type="Dummy">
<lrm_rsc_op id="r_monitor_10000" operation_key="r_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="47:1:0:00000000-0000-0000-0000-000000000001" transition-magic="0:0;47:1:0:00000000-0000-0000-0000-000000000001" on_node="rem1" call-id="47" interval="10000" rc-code="0" op-status="0"/>
</lrm_resource>
</lrm_resources>
</lrm>
</node_state>
</status>
</cib>