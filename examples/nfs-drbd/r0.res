resource r0 {
    device /dev/drbd0;
    disk /dev/vdb;
    meta-disk internal;
    net {
        protocol C;
    }
    disk {
        fencing resource-and-stonith;
    }
    handlers {
        fence-peer "/usr/lib/drbd/crm-fence-peer.sh";
        after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
    }
    on alpha { address 10.1.0.1:7788; }
    on beta { address 10.1.0.2:7788; }
}
