<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="ant"/>
      <node id="2" uname="bee"/>
    </nodes>
    <resources>
      <template id="plain" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="plain-params">
          <nvpair id="plain-fake" name="fake" value="inherited"/>
        </instance_attributes>
      </template>
      <primitive id="a" template="plain"/>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="c" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="e" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="x" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="y" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="z" class="ocf" provider="pacemaker" type="Dummy"/>
      <group id="pair">
        <primitive id="first" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="second" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="many">
        <meta_attributes id="many-meta">
          <nvpair id="many-promotable" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="one" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="b-not-ant" rsc="b" node="ant" score="-INFINITY"/>
      <rsc_location id="d-on-bee" rsc="d" node="bee" score="INFINITY"/>
      <rsc_colocation id="b-with-c" rsc="b" with-rsc="c" score="INFINITY"/>
      <rsc_colocation id="c-with-d" rsc="c" with-rsc="d" score="INFINITY"/>
      <rsc_colocation id="d-with-e" rsc="d" with-rsc="e" score="50"/>
      <rsc_colocation id="x-with-y" rsc="x" with-rsc="y" score="INFINITY"/>
      <rsc_colocation id="y-with-z" rsc="y" with-rsc="z" score="INFINITY"/>
      <rsc_colocation id="z-with-x" rsc="z" with-rsc="x" score="INFINITY"/>
      <rsc_colocation id="a-with-pair" rsc="a" with-rsc="pair" score="INFINITY"/>
      <rsc_colocation id="pair-with-many" rsc="pair" with-rsc="many" with-rsc-role="Promoted" score="-100" node-attribute="site"/>
      <rsc_ticket id="e-needs-east" rsc="e" ticket="east" loss-policy="stop"/>
    </constraints>
  </configuration>
  <status/>
</cib>
