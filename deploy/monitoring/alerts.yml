# Alert rules for Prometheus. They expect one job for each cluster, with `rollcall` in its name.
#
# `critical`: clients are affected now. `warning`: the cluster still serves, and needs attention today.
groups:
  - name: rollcall-nodes
    rules:
      - alert: RollcallNoNodeServes
        expr: max by (job) (up{job=~".*rollcall.*"}) == 0 or max by (job) (rollcall_ready) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} serves. Clients live on their cached lists.
          action: >-
            Run `rollcall health` on a node, to rule out the network of Prometheus. Read the end of each node's log, and
            start all nodes at once, so that the newest disk snapshot is found.

      - alert: RollcallNodeDown
        expr: up{job=~".*rollcall.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond. Fewer nodes can fail now."
          action: Read the last line of its log, which says why it has ended, and start it. Restart no other node meanwhile.

      # With service discovery, a pod that is deleted or pending is no target, so it has no `up`.
      - alert: RollcallNodeMissing
        expr: max by (job) (rollcall_members) - count by (job) (up) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: Prometheus finds {{ $value }} fewer nodes of {{ $labels.job }} than the member list has. Fewer nodes can fail now.
          action: >-
            In Kubernetes, run `kubectl describe` on the pod that is pending, or on the StatefulSet. Elsewhere, compare the
            targets with the member list. Restart no other node meanwhile.

      - alert: RollcallNodeNotReady
        expr: rollcall_ready == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but does not serve."
          action: >-
            Read its log for the reason: another secret, cluster name or clock, a closed peer port, or a missing entry in
            a member list.

      - alert: RollcallNotScraped
        expr: absent(up{job=~".*rollcall.*"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus knows no node of Rollcall, so no other alert can fire.
          action: Check the targets of Prometheus. The name of the job must contain `rollcall`.

      - alert: RollcallMemoryHigh
        expr: rollcall_memory_bytes / (rollcall_memory_limit_bytes > 0) > 0.7
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of `memory_limit`. At 75 % it refuses new clients."
          action: >-
            Compare connections and instances with last week. Stop a client that leaks them, or give the nodes more memory,
            one at a time.

      - alert: RollcallOverloaded
        expr: rollcall_overloaded == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is short of CPU, so its clients wait."
          action: >-
            Find the caller that floods the node with `rollcall clients --busiest`, or add CPU or nodes.

      - alert: RollcallRefusesClients
        expr: rate(rollcall_busy_refused_total[2m]) + rate(rollcall_memory_refused_total[2m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing clients for lack of CPU or memory."
          action: >-
            Look at "Task wait" and "Memory" in the dashboard, for all nodes: short memory at one member counts at the others.
            Stop the caller that floods the node, or add CPU, memory or nodes.

      - alert: RollcallDiskFailing
        expr: rollcall_store_waiting > 0 or rollcall_copy_failing == 1 or rollcall_impaired == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write to `data_dir`."
          action: Check whether the disk is full, slow or read-only. The log names the file. Writes are retried without a restart.

      - alert: RollcallJournalLosesEvents
        expr: rate(rollcall_events_dropped_total[5m]) + rate(rollcall_events_write_failures_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps losing events, so its timeline has gaps. Clients are not affected."
          action: >-
            For failed writes, check the disk of `data_dir`. For dropped events, find the service that changes all the time in
            the timeline of the console.

  - name: rollcall-members
    rules:
      - alert: RollcallMemberUnreachable
        expr: rollcall_peer_link_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.member }}."
          action: >-
            If that member runs, check its peer port (main port + 1001), both clocks and the cluster secret. If it is gone
            for good, remove it from the member lists.

      - alert: RollcallListsUnconfirmed
        expr: rollcall_lists_unconfirmed == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.instance }} receives no data from most members. Its lists may have dead instances, and lack new ones.
          action: >-
            Run `rollcall members` on this node, which names the members that it does not hear. Mend the network to its peer
            port, or start them. If they are gone for good, remove them from the member lists.

      - alert: RollcallMemberBehind
        expr: rollcall_peer_log_behind > 1000 and rollcall_peer_link_up == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is {{ $value }} changes behind {{ $labels.instance }}, and serves old lists."
          action: Check the CPU of that member, and the network between the two.

      - alert: RollcallMembersDisagree
        expr: rate(rollcall_digests_differed_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The lists of {{ $labels.instance }} differ from those of a member for longer than a repair takes.
          action: Run `rollcall verify` with the addresses of all nodes, and restart the node that differs from the others.

      - alert: RollcallMemberListsDiffer
        expr: rollcall_member_lists_differ == 1 or rollcall_member_list_stale == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has another member list than a member, or cannot use the newest one."
          action: Give all nodes the same list. The log says what is wrong with a file or an address server.

      - alert: RollcallTwoClusters
        expr: rollcall_strangers > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} hears from nodes that have the cluster secret, and that no member lists."
          action: Add them to the member lists, or stop them. Their clients do not see the instances of this cluster.

      - alert: RollcallIncompleteStart
        expr: rollcall_gate_limit_reached == 1 and min without (member) (rollcall_peer_link_up) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has begun to serve without the data of all members."
          action: Bring back the missing member, or the network to it. The node then loads what it lacks.

  - name: rollcall-store
    rules:
      - alert: RollcallNoQuorum
        expr: max by (job) (rollcall_replicated_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The store of {{ $labels.job }} has no leader. Configurations, persistent instances and users cannot change.
          action: >-
            Run `rollcall store`, and start the members that it misses. If their disks are lost, follow "Most disks are lost"
            in docs/operate/recovery.md.

      - alert: RollcallReplicasDiffer
        expr: rollcall_replicated_diverged == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has other persistent data than another member."
          action: Run `rollcall status`, which names the nodes. Follow "The replicas differ" in docs/operate/recovery.md.

      - alert: RollcallStoreProblem
        expr: rollcall_replicated_problems > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees a problem of the store: a member is away, a disk fails, or there are two stores."
          action: Run `rollcall store` on this node. It names the problem and the remedy.

      - alert: RollcallOldPersistentData
        expr: rollcall_persistent_may_be_old == 1 or rollcall_replicated_has_leader == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} may lack the last changes of configurations, persistent instances and users."
          action: Run `rollcall store` on this node, and check its disk and the network to the leader.

  - name: rollcall-clients
    rules:
      - alert: RollcallInstancesVanish
        expr: >-
          max by (job) (rollcall_instances) < 0.7 * (max by (job) (max_over_time(rollcall_instances[15m])) >= 20)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has lost more than 30 % of its instances within 15 minutes."
          action: >-
            Open the timeline of the console. The causes tell a planned scale-down (deregistered) from a failure of machines
            or of the network (connection closed or silent, heartbeats stopped).

      - alert: RollcallServiceLosesInstances
        expr: >-
          max by (job, namespace_id, group, name) (rollcall_service_usable_instances)
          < 0.5 * max by (job, namespace_id, group, name) (max_over_time(rollcall_service_usable_instances[15m]))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.name }} in {{ $labels.namespace_id }} has lost most of its usable instances within 15 minutes."
          action: >-
            Run `rollcall why` for the service. Its causes tell a planned scale-down (deregistered) from crashes (connection closed
            or silent, heartbeats stopped).

      - alert: RollcallMassExpiry
        expr: rollcall_verdicts_held > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Many clients of {{ $labels.instance }} fell silent at once. It still lists their instances, which may be dead.
          action: Check the network and the load balancer between the clients and this node.

      - alert: RollcallPushesSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(rollcall_push_sent_seconds_bucket[5m]))) > 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: One push in a hundred leaves {{ $labels.instance }} more than {{ $value | humanizeDuration }} after its change.
          action: >-
            If "Task wait" in the dashboard is high too, the node needs more CPU. Otherwise subscribers acknowledge late: find
            them in the console, in the subscribers of a service that changes often.

      - alert: RollcallPushesUnacknowledged
        expr: rate(rollcall_pushes_timed_out_total[5m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Subscribers of {{ $labels.instance }} do not acknowledge new lists, and may call dead instances.
          action: Find the failing subscribers in the console, and check these applications for long pauses.

      - alert: RollcallQueuesOverflow
        expr: >-
          rate(rollcall_queue_overflows_total[5m]) + rate(rollcall_beats_dropped_total[5m])
          + rate(rollcall_writes_over_limit_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Queues of {{ $labels.instance }} keep overflowing.
          action: >-
            "Dropped from full queues" in the dashboard says which. For connections check the clients, for heartbeats the
            network between the members, and for writes the CPU of all nodes.

      - alert: RollcallDiskSpaceLow
        expr: rollcall_disk_lacking_bytes > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A snapshot of the store may not fit on the disk of {{ $labels.instance }}."
          action: Enlarge the volume, or free space on it. If most disks are short, writes are refused, and `rollcall status` says what to remove.

      - alert: RollcallHistoryFull
        expr: rollcall_history_used_ratio >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The history at {{ $labels.instance }} is at or near `history_size`, where busy configurations lose entries early."
          action: Find the program that publishes so often, or raise `history_size` if the disk has room.

      - alert: RollcallLimitNear
        expr: rollcall_limit_used_ratio >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of the limit `{{ $labels.limit }}`."
          action: Remove what is unused, or raise the limit.

      - alert: RollcallLimitReached
        expr: rate(rollcall_above_limit_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing calls above the limit `{{ $labels.limit }}`."
          action: Look the limit up in docs/reference/limits.md. Mend the caller, or raise the limit if it is a setting.

  # Only the leader of the store has these gauges above 0, and the leader changes.
  - name: rollcall-webhooks
    rules:
      - alert: RollcallWebhookFailing
        expr: max by (job) (rollcall_webhooks_failing) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A webhook of {{ $labels.job }} keeps failing, so its receiver hears of no outage.
          action: Find it with `rollcall webhooks`. `rollcall webhooks attempts NAME` shows the reason.

      - alert: RollcallWebhookQueueStuck
        expr: max by (job) (rollcall_webhook_events_queued) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The queues of the webhooks of {{ $labels.job }} do not empty. {{ $value }} events wait.
          action: >-
            Find the long queue with `rollcall webhooks`. Mend or enable this webhook, or narrow its filter if the receiver is
            too slow.

      - alert: RollcallWebhookDisabled
        expr: max by (job) (rollcall_webhooks_disabled) > max by (job) (rollcall_webhooks_disabled offset 1h)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A webhook of {{ $labels.job }} was disabled within the last hour, and misses all new events.
          action: >-
            Unless an administrator did this, the receiver has answered with status 410. Give the webhook a new URL, and run
            `rollcall webhooks enable NAME`.

      - alert: RollcallWebhookEventsDropped
        expr: sum by (job) (increase(rollcall_webhook_events_dropped_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has dropped events that a webhook did not take in time."
          action: Find the webhook with `rollcall webhooks`, and mend it. Its receiver must read the present state from the API.

  - name: rollcall-rollouts
    rules:
      - alert: RollcallRolloutStalled
        expr: max by (job) (rollcall_rollouts_stalled) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A rollout in {{ $labels.job }} has paused by itself, and waits for a person.
          action: Run `rollcall status`. `rollcall config rollout status` names the cause; then resume or abort the rollout.

  - name: rollcall-bridge
    rules:
      - alert: RollcallBridgeFailing
        expr: max by (job) (rollcall_bridge_mirror_failing > 0 or rollcall_bridge_copy_failing > 0)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The bridge of {{ $labels.job }} to Nacos fails, so callers may lack providers or changes of the other side.
          action: Move no application now. `rollcall bridge status` shows the reason.

      - alert: RollcallBridgeIncomplete
        expr: max by (job) (rollcall_bridge_refused_instances > 0 or rollcall_bridge_held_instances > 0 or rollcall_bridge_stuck_configurations > 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The bridge of {{ $labels.job }} leaves out or holds back changes of instances or configurations.
          action: Run `rollcall bridge status`, which names each and says what to do.

  - name: rollcall-sites
    rules:
      # The delay leaves out a cold start of the site, whose lists are not current for 55 s.
      - alert: RollcallSiteUnreachable
        expr: max by (job, instance, site) (rollcall_site_age_seconds) > 15
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not read the site {{ $labels.site }} for {{ $value | humanizeDuration }}."
          action: >-
            `rollcall sites list` has the last error. Check the link, the site and the token. Its instances are only the last
            resort now, and are dropped after 24 hours.

      # The delay leaves out a deployment. Raise the threshold by the number of services that run only at the other site.
      - alert: RollcallCallsCrossSites
        expr: max by (job) (rollcall_lists_failed_over) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} subscribed services have no usable instance here, so their calls go to another site."
          action: The console lists them under Cluster, Sites. `rollcall why SERVICE` says what happened to their instances.

  - name: rollcall-security
    rules:
      - alert: RollcallCertificateExpires
        expr: rollcall_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} for {{ $labels.side }} ends in {{ $value | humanizeDuration }}.
          action: Replace the files of the certificate and the key. The node takes them without a restart.

      - alert: RollcallTlsFilesBroken
        expr: rollcall_tls_files_broken == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use its TLS files for {{ $labels.side }}, and would not start again."
          action: Do not restart the node. Run `rollcall settings`, which names the file and the reason, and mend the file.

      - alert: RollcallProxyFailing
        expr: rollcall_proxy_failing == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A proxy before {{ $labels.instance }} breaks the PROXY protocol, or balances single gRPC calls.
          action: >-
            `rollcall status` has the address and the reason. Pass the gRPC port on as TCP, and let exactly the `trusted_proxies`
            send PROXY headers.

      - alert: RollcallLoginsDiffer
        expr: min by (job) (rollcall_auth_enabled) < max by (job) (rollcall_auth_enabled)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Some nodes of {{ $labels.job }} ask for a login, and others serve everybody.
          action: Set `auth` alike on all nodes, and restart those that differ, one at a time.

      - alert: RollcallTokensRevoked
        expr: rollcall_auth_revoked_clients > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing applications whose tokens are revoked."
          action: >-
            `rollcall status` names the user and the addresses. Restart these applications.

      - alert: RollcallApplicationsRefused
        expr: rollcall_auth_refused_clients > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing applications for their credentials or permissions."
          action: >-
            `rollcall status` has the reason and the addresses. Repair the account, or restart them with valid credentials.

      # The delay leaves out the tokens of short jobs.
      - alert: RollcallTokenExpires
        expr: rollcall_token_expiry_timestamp_seconds - time() < 14 * 86400
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: A machine token that is used at {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.
          action: >-
            `rollcall status` names it. Add a token with the same roles, deploy it, and remove the old one.

      - alert: RollcallSecretsRefused
        expr: increase(rollcall_secret_refusals_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused a configuration with secrets. An application may run without it."
          action: >-
            `rollcall status` names the configuration, the login and the address. Give the application a token with the
            permission, or the node its key. Then restart the application.

      - alert: RollcallSecretsUndecryptable
        expr: rollcall_secrets_undecryptable > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} lacks the key of {{ $value }} versions of secrets, and refuses contents that name them."
          action: >-
            `rollcall secrets list` at this node shows the id of each version's key. Add the missing key to
            `encryption_keys_file`, and restart the node. If the key is lost, set and publish new versions, and destroy the old
            ones. See "Keys" in docs/reference/secrets.md.

      - alert: RollcallPeerPortOpen
        expr: rollcall_peer_port_without_secret == 1 or rollcall_cluster_secret_well_known == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} accepts members without a cluster secret, or with a well-known one."
          action: Set `cluster_secret_file` on all nodes. See "Ports" in docs/operate/security.md, and "Change the cluster secret" in docs/operate/tls.md.

      - alert: RollcallOldSettingsKept
        expr: rollcall_old_settings_kept == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has returned after seven days or more, and has kept its operator settings."
          action: Check whether removed overrides, namespaces or switches are back. See "A node returns after a week" in docs/operate/recovery.md.

      - alert: RollcallAuditLogFailing
        expr: increase(rollcall_audit_diverted_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Entries of the audit log of {{ $labels.instance }} went to the log of the process instead.
          action: Check the disk of the audit log, and keep the log of the process for this time.
