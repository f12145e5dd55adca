<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-fencing" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ant"/>
      <node id="2" uname="bee"/>
    </nodes>
    <resources>
      <!-- The others share what a has. -->
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="a-meta">
          <nvpair id="a-role" name="target-role" value="Started"/>
        </meta_attributes>
        <operations>
          <op id="a-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <group id="pair">
        <primitive id="b" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="b-meta"/>
          <meta_attributes id-ref="a-meta"/>
        </primitive>
        <primitive id="c" class="lsb" type="c">
          <meta_attributes id="c-meta">
            <nvpair id-ref="a-role"/>
          </meta_attributes>
        </primitive>
      </group>
      <clone id="each">
        <meta_attributes id="each-meta">
          <nvpair id="each-unique" name="globally-unique" value="true"/>
          <nvpair id="each-max" name="clone-max" value="3"/>
        </meta_attributes>
        <group id="parts">
          <meta_attributes id-ref="a-meta"/>
          <primitive id="part" class="ocf" provider="pacemaker" type="Dummy"/>
        </group>
      </clone>
    </resources>
    <constraints>
      <!-- Until the disk of bee is replaced. -->
      <rsc_location id="cli-prefer-a" rsc="a" role="Started" node="ant" score="INFINITY"/>
      <rsc_order id="a-then-each" first="a" then="each" kind="Optional"/>
    </constraints>
  </configuration>
  <status/>
</cib>
