<?xml version="1.0"?>
<cib epoch="0" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="stop"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha">
        <!--quorate-node-link link="lo" address="127.0.7.1"-->
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-site" name="site" value="north"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_demo">
        <instance_attributes id="power-instance_attributes">
          <nvpair id="power-instance_attributes-base" name="base" value="/tmp/quorate-release"/>
          <nvpair id="power-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="alpha"/>
        </instance_attributes>
      </primitive>
      <primitive id="web" class="ocf" provider="quorate" type="Http">
        <instance_attributes id="web-instance_attributes">
          <nvpair id="web-instance_attributes-listen" name="listen" value="127.0.7.9:8080"/>
          <nvpair id="web-instance_attributes-binary" name="binary" value="/tmp/quorate-release/src/bin/quorate-lab"/>
          <nvpair id="web-instance_attributes-state" name="state" value="/tmp/quorate-release"/>
        </instance_attributes>
        <operations>
          <op id="web-monitor-10s" name="monitor" interval="10s" timeout="5s"/>
        </operations>
      </primitive>
      <template id="http" class="ocf" provider="quorate" type="Http">
        <instance_attributes id="http-instance_attributes">
          <nvpair id="http-instance_attributes-binary" name="binary" value="/tmp/quorate-release/src/bin/quorate-lab"/>
          <nvpair id="http-instance_attributes-state" name="state" value="/tmp/quorate-release"/>
        </instance_attributes>
        <operations>
          <op id="http-monitor-20s" name="monitor" interval="20s"/>
        </operations>
      </template>
      <primitive id="w4" template="http">
        <instance_attributes id="w4-instance_attributes">
          <nvpair id="w4-instance_attributes-listen" name="listen" value="127.0.7.9:8084"/>
        </instance_attributes>
      </primitive>
      <primitive id="broken" class="ocf" provider="quorate" type="Http">
        <instance_attributes id="broken-instance_attributes">
          <nvpair id="broken-instance_attributes-listen" name="listen" value="127.0.7.9:8085"/>
          <nvpair id="broken-instance_attributes-binary" name="binary" value="/nowhere/at-all"/>
          <nvpair id="broken-instance_attributes-state" name="state" value="/tmp/quorate-release"/>
        </instance_attributes>
      </primitive>
      <group id="g1">
        <primitive id="w1" template="http">
          <instance_attributes id="w1-instance_attributes">
            <nvpair id="w1-instance_attributes-listen" name="listen" value="127.0.7.9:9081"/>
          </instance_attributes>
        </primitive>
        <primitive id="w2" template="http">
          <instance_attributes id="w2-instance_attributes">
            <nvpair id="w2-instance_attributes-listen" name="listen" value="127.0.7.9:8082"/>
          </instance_attributes>
          <meta_attributes id="w2-meta_attributes">
            <nvpair id="w2-meta_attributes-target-role" name="target-role" value="Stopped"/>
          </meta_attributes>
        </primitive>
      </group>
      <clone id="c1">
        <meta_attributes id="c1-meta_attributes">
          <nvpair id="c1-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
        <primitive id="w3" template="http">
          <instance_attributes id="w3-instance_attributes">
            <nvpair id="w3-instance_attributes-listen" name="listen" value="127.0.7.9:8083"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="near" score="INFINITY" rsc="w4" with-rsc="g1"/>
      <rsc_order id="after" kind="Mandatory" first="g1" then="w4"/>
      <rsc_location id="here" rsc="web">
        <rule id="here-rule" score="100">
          <expression id="here-rule-expression" attribute="#uname" operation="eq" value="alpha"/>
          <date_expression id="here-rule-expression-0" operation="gt" start="2020-01-01"/>
        </rule>
      </rsc_location>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="10"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op-options">
        <nvpair id="op-options-timeout" name="timeout" value="30s"/>
      </meta_attributes>
    </op_defaults>
    <tags>
      <tag id="both">
        <obj_ref id="web"/>
        <obj_ref id="w4"/>
      </tag>
    </tags>
  </configuration>
  <status/>
</cib>
