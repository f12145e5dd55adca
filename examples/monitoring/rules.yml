# Alert rules for Prometheus. The ha_cluster_ names are those of the exporter that people have for Pacemaker, so its rules work as well.
# Give each cluster a job of its own: names of nodes and resources count within one.
groups:
  - name: quorate
    rules:
      - alert: ClusterNotSeen # without data none of the other rules fires
        expr: ha_cluster_scrape_success{collector="pacemaker"} == 0 or (up == 0 and on (job, instance) last_over_time(quorate_up[7d]))
        for: 1m
        annotations: {summary: "{{ $labels.instance }} gives no data: quorated or quorate-metrics is down there, or may not read"}
      - alert: ClusterCritical # the verdict of crm status, which also says what to do
        expr: max by (job) (quorate_health{state="critical"}) == 1
        for: 1m
        annotations: {summary: "a service is down, or the cluster needs a person to get on: crm status"}
      - alert: ClusterNotHealthy
        expr: min by (job) (quorate_health{state="healthy"}) == 0 unless max by (job) (quorate_health{state="critical"}) == 1
        for: 15m
        annotations: {summary: "the cluster might not survive the loss of a node, or has not recovered yet: crm status"}
      - alert: ClusterNodeNotFenced
        expr: max by (job, node) (ha_cluster_pacemaker_nodes{status="unclean"}) == 1
        for: 1m
        annotations: {summary: "node {{ $labels.node }} is lost and not fenced: its services start nowhere else"}
      - alert: ClusterWithoutQuorum
        expr: ha_cluster_corosync_quorate == 0
        for: 10s
        annotations: {summary: "{{ $labels.instance }} has no quorum: nothing new is started there"}
      - alert: ClusterNodeDown
        expr: min by (job, node) (quorate_node_online) == 0
        for: 1m
        annotations: {summary: "node {{ $labels.node }} is down"}
      - alert: ClusterResourceFailed
        expr: max by (job, resource, node, status) (ha_cluster_pacemaker_resources{status=~"failed|blocked"}) == 1
        for: 1m
        annotations: {summary: "{{ $labels.resource }} is {{ $labels.status }}: crm explain {{ $labels.resource }}"}
      - alert: ClusterResourceNowhere
        expr: max by (job, resource) (ha_cluster_pacemaker_resources{status="active"}) == 0 and max by (job, resource) (ha_cluster_pacemaker_fail_count) > 0
        for: 1m
        annotations: {summary: "{{ $labels.resource }} failed and runs nowhere: crm explain {{ $labels.resource }}"}
      - alert: ClusterFencingOff
        expr: ha_cluster_pacemaker_stonith_enabled == 0
        for: 10m
        annotations: {summary: "fencing is off: after a node loss data may be used twice"}
      - alert: ClusterLinkDown
        expr: ha_cluster_corosync_ring_errors > 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} does not hear a peer on every link"}
      - alert: ClusterCertificateEnds
        expr: quorate_certificate_days_left < 14
        annotations: {summary: "the certificate of {{ $labels.instance }} was not renewed"}
      - alert: ClusterAlertAgentsLate
        expr: quorate_queue_length{queue="alerts"} > 100
        for: 5m
        annotations: {summary: "alert agents of {{ $labels.instance }} hang: crm cluster health there says which"}
      - alert: ClusterBackupOld
        expr: time() - max by (job) (quorate_backup_verified_timestamp_seconds) > 2 * 86400
        annotations: {summary: "no backup of the cluster that could be restored for two days"}
