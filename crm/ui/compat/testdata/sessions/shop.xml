<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="40" num_updates="71" admin_epoch="0" cib-last-written="Mon Mar  3 09:00:00 2025" update-origin="ant" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="2">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ant">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-site" name="site" value="north"/>
        </instance_attributes>
      </node>
      <node id="2" uname="bee"/>
    </nodes>
    <resources>
      <clone id="link-clone">
        <primitive class="ocf" id="link" provider="pacemaker" type="ping">
          <instance_attributes id="link-params">
            <nvpair id="link-hosts" name="host_list" value="192.0.2.1 192.0.2.2"/>
            <nvpair id="link-multiplier" name="multiplier" value="100"/>
          </instance_attributes>
          <operations>
            <op id="link-monitor" name="monitor" interval="10s"/>
          </operations>
        </primitive>
      </clone>
      <primitive class="stonith" id="power" type="fence_ipmilan">
        <instance_attributes id="power-params">
          <nvpair id="power-ip" name="ip" value="192.0.2.9"/>
        </instance_attributes>
        <operations>
          <op id="power-monitor" interval="60s" name="monitor"/>
        </operations>
      </primitive>
      <primitive class="ocf" id="mail" provider="pacemaker" type="Dummy" description="Letters of the office">
        <instance_attributes id="mail-params">
          <nvpair id="mail-fake" name="fake" value="one"/>
        </instance_attributes>
        <operations>
          <op id="mail-monitor" interval="60s" name="monitor" on-fail="stop"/>
        </operations>
      </primitive>
      <clone id="idle-clone">
        <meta_attributes id="idle-clone-meta">
          <nvpair id="idle-clone-role" name="target-role" value="stopped"/>
        </meta_attributes>
        <primitive id="idle" class="ocf" provider="pacemaker" type="Dummy"/>
      </clone>
      <group id="idle-group">
        <meta_attributes id="idle-group-meta">
          <nvpair id="idle-group-role" name="target-role" value="stopped"/>
        </meta_attributes>
        <primitive class="ocf" id="idle1" provider="pacemaker" type="Dummy"/>
        <primitive class="ocf" id="idle2" provider="pacemaker" type="Dummy"/>
      </group>
      <bundle id="box">
        <docker image="example:web" replicas="3"/>
        <network ip-range-start="192.0.2.131" host-netmask="24" host-interface="eth0">
          <port-mapping id="box-port" port="80"/>
        </network>
        <storage>
          <storage-mapping id="box-root" source-dir-root="/var/local/box" target-dir="/var/www" options="rw"/>
        </storage>
        <primitive class="ocf" id="web" provider="heartbeat" type="apache"/>
      </bundle>
      <group id="till">
        <primitive class="ocf" id="address" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="address-params">
            <nvpair id="address-ip" name="ip" value="192.0.2.10"/>
          </instance_attributes>
        </primitive>
        <primitive class="lsb" id="counter" type="counter"/>
      </group>
      <clone id="cache-clone">
        <group id="cache">
          <primitive id="proxy" class="lsb" type="proxy">
            <operations>
              <op name="monitor" interval="10s" id="proxy-monitor"/>
            </operations>
          </primitive>
        </group>
      </clone>
      <clone id="store-clone">
        <meta_attributes id="store-clone-meta">
          <nvpair id="store-clone-promotable" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="store" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="store-monitor-1" name="monitor" interval="5" role="Promoted"/>
            <op id="store-monitor-2" name="monitor" interval="10" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="mail-not-ant" rsc="mail" node="ant" score="-INFINITY"/>
      <rsc_location id="store-on-bee" rsc="store-clone">
        <rule id="store-on-bee-rule" role="Promoted" score="100">
          <expression id="store-on-bee-name" attribute="#uname" operation="eq" value="bee"/>
        </rule>
      </rsc_location>
    </constraints>
    <tags>
      <tag id="all-nodes">
        <obj_ref id="1"/>
        <obj_ref id="2"/>
      </tag>
      <tag id="south">
        <obj_ref id="2"/>
      </tag>
      <tag id="asleep">
        <obj_ref id="idle-group"/>
        <obj_ref id="idle-clone"/>
      </tag>
      <tag id="switches">
        <obj_ref id="power"/>
      </tag>
    </tags>
    <op_defaults>
      <meta_attributes id="op-options">
        <nvpair id="op-options-timeout" name="timeout" value="5s"/>
      </meta_attributes>
    </op_defaults>
  </configuration>
  <status>
    <node_state id="2" uname="bee" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-pingd" name="pingd" value="200"/>
          <nvpair id="status-2-master-store" name="master-store" value="10"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="link" class="ocf" provider="pacemaker" type="ping">
            <lrm_rsc_op id="link_last_0" operation_key="link_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="1d02317ed6ba604585911f3564848615"/>
            <lrm_rsc_op id="link_monitor_10000" operation_key="link_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="eee575eb2373ed2a0fb2845653f212a9"/>
          </lrm_resource>
          <lrm_resource id="power" class="stonith" type="fence_ipmilan">
            <lrm_rsc_op id="power_last_0" operation_key="power_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="4dc81995f6d54cfb8fc0c2ddfd4fffb8"/>
          </lrm_resource>
          <lrm_resource id="mail" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="301dedb76fa1c8e789f71f4425079a9d"/>
            <lrm_rsc_op id="mail_monitor_60000" operation_key="mail_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="de0bef045518e0cbe1b50ef017b4e85d"/>
          </lrm_resource>
          <lrm_resource id="idle" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="idle_last_0" operation_key="idle_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="idle1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="idle1_last_0" operation_key="idle1_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="idle2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="idle2_last_0" operation_key="idle2_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="box-ip-192.0.2.131" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="box-ip-192.0.2.131_last_0" operation_key="box-ip-192.0.2.131_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="5fd32cb5cb7f77726ba487d4d26a8e1e"/>
          </lrm_resource>
          <lrm_resource id="box-docker-0" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="box-docker-0_last_0" operation_key="box-docker-0_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="ccdd4453767019817a1b19aa5027bad2"/>
          </lrm_resource>
          <lrm_resource id="box-ip-192.0.2.132" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="box-ip-192.0.2.132_last_0" operation_key="box-ip-192.0.2.132_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="ee6e27b6de5adad176d35baa71340285"/>
            <lrm_rsc_op id="box-ip-192.0.2.132_monitor_60000" operation_key="box-ip-192.0.2.132_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="b40e34bddb2aac1fdcc20c96f105c326"/>
          </lrm_resource>
          <lrm_resource id="box-docker-1" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="box-docker-1_last_0" operation_key="box-docker-1_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="8df812095a0e44f9c662e3d0eb471c5c"/>
            <lrm_rsc_op id="box-docker-1_monitor_60000" operation_key="box-docker-1_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="9f0bb4145a92604ec20c7db8084cae86"/>
          </lrm_resource>
          <lrm_resource id="box-ip-192.0.2.133" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="box-ip-192.0.2.133_last_0" operation_key="box-ip-192.0.2.133_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="54936b80aa230c634689c572bda20956"/>
          </lrm_resource>
          <lrm_resource id="box-docker-2" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="box-docker-2_last_0" operation_key="box-docker-2_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="bf846e6c9502b470531ac8e14ba6203d"/>
          </lrm_resource>
          <lrm_resource id="address" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="address_last_0" operation_key="address_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="00b33024faa29667a75591f76303da03"/>
          </lrm_resource>
          <lrm_resource id="counter" class="lsb" type="counter">
            <lrm_rsc_op id="counter_last_0" operation_key="counter_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="proxy" class="lsb" type="proxy">
            <lrm_rsc_op id="proxy_last_0" operation_key="proxy_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="proxy_monitor_10000" operation_key="proxy_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="79643b49fcd2a15282788271c56eddb4"/>
          </lrm_resource>
          <lrm_resource id="store" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="store_last_0" operation_key="store_promote_0" operation="promote" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="store_monitor_5000" operation_key="store_monitor_5000" operation="monitor" crm_feature_set="3.16.1" transition-key="4:-1:8:0" call-id="4" rc-code="8" op-status="0" interval="5000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="79643b49fcd2a15282788271c56eddb4"/>
          </lrm_resource>
          <lrm_resource id="box-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="box-0_last_0" operation_key="box-0_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="c01ecf15a562c9f8851cce58ab1eff12"/>
          </lrm_resource>
          <lrm_resource id="box-1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="box-1_last_0" operation_key="box-1_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="367fcb8ddf3eeaf3d2177913b8452c56"/>
            <lrm_rsc_op id="box-1_monitor_30000" operation_key="box-1_monitor_30000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="30000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="e74433ccebc1f49cb8d73b4fc8985f73"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="ant" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-pingd" name="pingd" value="100"/>
          <nvpair id="status-1-master-store" name="master-store" value="5"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="link" class="ocf" provider="pacemaker" type="ping">
            <lrm_rsc_op id="link_last_0" operation_key="link_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="1d02317ed6ba604585911f3564848615"/>
            <lrm_rsc_op id="link_monitor_10000" operation_key="link_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="eee575eb2373ed2a0fb2845653f212a9"/>
          </lrm_resource>
          <lrm_resource id="power" class="stonith" type="fence_ipmilan">
            <lrm_rsc_op id="power_last_0" operation_key="power_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="4dc81995f6d54cfb8fc0c2ddfd4fffb8"/>
            <lrm_rsc_op id="power_monitor_60000" operation_key="power_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="3a3f9c81ac70cc927de40a3fa6a65d3e"/>
          </lrm_resource>
          <lrm_resource id="mail" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="301dedb76fa1c8e789f71f4425079a9d"/>
          </lrm_resource>
          <lrm_resource id="idle" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="idle_last_0" operation_key="idle_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="idle1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="idle1_last_0" operation_key="idle1_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="idle2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="idle2_last_0" operation_key="idle2_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="box-ip-192.0.2.131" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="box-ip-192.0.2.131_last_0" operation_key="box-ip-192.0.2.131_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="5fd32cb5cb7f77726ba487d4d26a8e1e"/>
            <lrm_rsc_op id="box-ip-192.0.2.131_monitor_60000" operation_key="box-ip-192.0.2.131_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="be51ad7f96d92e7b6e098c6d94c88756"/>
          </lrm_resource>
          <lrm_resource id="box-docker-0" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="box-docker-0_last_0" operation_key="box-docker-0_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="ccdd4453767019817a1b19aa5027bad2"/>
            <lrm_rsc_op id="box-docker-0_monitor_60000" operation_key="box-docker-0_monitor_60000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="479288e5c3412505c0fcb583bccf5826"/>
          </lrm_resource>
          <lrm_resource id="box-ip-192.0.2.132" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="box-ip-192.0.2.132_last_0" operation_key="box-ip-192.0.2.132_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="ee6e27b6de5adad176d35baa71340285"/>
          </lrm_resource>
          <lrm_resource id="box-docker-1" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="box-docker-1_last_0" operation_key="box-docker-1_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="8df812095a0e44f9c662e3d0eb471c5c"/>
          </lrm_resource>
          <lrm_resource id="box-ip-192.0.2.133" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="box-ip-192.0.2.133_last_0" operation_key="box-ip-192.0.2.133_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="54936b80aa230c634689c572bda20956"/>
          </lrm_resource>
          <lrm_resource id="box-docker-2" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="box-docker-2_last_0" operation_key="box-docker-2_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="bf846e6c9502b470531ac8e14ba6203d"/>
          </lrm_resource>
          <lrm_resource id="address" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="address_last_0" operation_key="address_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="00b33024faa29667a75591f76303da03"/>
          </lrm_resource>
          <lrm_resource id="counter" class="lsb" type="counter">
            <lrm_rsc_op id="counter_last_0" operation_key="counter_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="proxy" class="lsb" type="proxy">
            <lrm_rsc_op id="proxy_last_0" operation_key="proxy_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="proxy_monitor_10000" operation_key="proxy_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="79643b49fcd2a15282788271c56eddb4"/>
          </lrm_resource>
          <lrm_resource id="store" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="store_last_0" operation_key="store_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="store_monitor_10000" operation_key="store_monitor_10000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="79643b49fcd2a15282788271c56eddb4"/>
          </lrm_resource>
          <lrm_resource id="box-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="box-0_last_0" operation_key="box-0_start_0" operation="start" crm_feature_set="3.16.1" transition-key="2:-1:0:0" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="c01ecf15a562c9f8851cce58ab1eff12"/>
            <lrm_rsc_op id="box-0_monitor_30000" operation_key="box-0_monitor_30000" operation="monitor" crm_feature_set="3.16.1" transition-key="3:-1:0:0" call-id="3" rc-code="0" op-status="0" interval="30000" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="642da8924730de5ea70fae6eb440de99"/>
          </lrm_resource>
          <lrm_resource id="box-1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="box-1_last_0" operation_key="box-1_monitor_0" operation="monitor" crm_feature_set="3.16.1" transition-key="1:-1:7:0" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="367fcb8ddf3eeaf3d2177913b8452c56"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="box-0" uname="box-0">
      <lrm id="box-0">
        <lrm_resources>
          <lrm_resource id="web" class="ocf" provider="heartbeat" type="apache">
            <lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" crm_feature_set="3.16.1" transition-key="1:-1:0:0" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="box-1" uname="box-1">
      <lrm id="box-1">
        <lrm_resources>
          <lrm_resource id="web" class="ocf" provider="heartbeat" type="apache">
            <lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" crm_feature_set="3.16.1" transition-key="1:-1:0:0" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1740992400" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
