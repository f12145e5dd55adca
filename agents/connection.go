package agents

// Connection stands for the connection to a remote node. The daemon carries out its operations itself, so it has no file.
var Connection = Ref{Class: ClassOCF, Provider: "pacemaker", Type: "remote"}

// ConnectionMetadata describes Connection.
const ConnectionMetadata = `<?xml version="1.0"?>
<resource-agent name="remote" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">The connection to a remote node, which has the name of this resource. The machine runs quorated, and has joined with
"crm cluster join --remote".</longdesc>
  <shortdesc lang="en">Connection to a remote node</shortdesc>
  <parameters>
    <parameter name="server">
      <longdesc lang="en">The address or host name of the remote node. Without it the name of the resource is looked up.</longdesc>
      <shortdesc lang="en">Address of the node</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="port">
      <longdesc lang="en">The TCP port on which the remote node listens.</longdesc>
      <shortdesc lang="en">Port of the node</shortdesc>
      <content type="integer" default="3121"/>
    </parameter>
    <parameter name="reconnect_interval">
      <longdesc lang="en">How long the cluster waits before it connects again after the node was lost. With 0 it does so at once.</longdesc>
      <shortdesc lang="en">Pause after a loss</shortdesc>
      <content type="string" default="0"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="60s"/>
    <action name="monitor" timeout="30s" interval="60s"/>
    <action name="migrate_to" timeout="60s"/>
    <action name="migrate_from" timeout="60s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
`
