"""For each alert: series that make it fire, and similar ones that do not.

Values are in the notation of promtool, one a minute: `1x9` is ten times 1, and `0+60x9` rises by 60 each minute.
"""

from typing import NamedTuple

Series = dict[str, str]


class Case(NamedTuple):
    alert: str
    # The first minute in which the alert fires. The quiet series fire neither then nor in the ten minutes after.
    minute: int
    firing: Series
    quiet: Series


def flag(alert: str, minute: int, metric: str, bad: int) -> Case:
    """A gauge of 0 or 1. It is quiet if it recovers just in time."""
    return Case(alert, minute, {metric: f"{bad}x60"}, {metric: f"{bad}x{minute - 1} {1 - bad}x60"})


def counter(alert: str, minute: int, metric: str, *others: str) -> Case:
    """A counter that keeps rising. One burst is quiet."""
    flat = dict.fromkeys(others, "0x60")
    return Case(alert, minute, {metric: "0+120x60"} | flat, {metric: "0 9x60"} | flat)


def nodes(metric: str, a: str, b: str) -> Series:
    return {f'{metric}{{instance="a"}}': a, f'{metric}{{instance="b"}}': b}


LINK = 'rollcall_peer_link_up{member="b"}'
BEHIND = 'rollcall_peer_log_behind{member="b"}'
BUCKET = 'rollcall_push_sent_seconds_bucket{{le="{}"}}'.format
UNDECRYPTABLE = "rollcall_secrets_undecryptable"
LIMIT_USED = 'rollcall_limit_used_ratio{limit="accounts"}'
EXPIRY = "rollcall_tls_certificate_expiry_timestamp_seconds"
TOKEN_EXPIRY = "rollcall_token_expiry_timestamp_seconds"
SECRET_REFUSALS = "rollcall_secret_refusals_total"
MEMORY, LIMIT = "rollcall_memory_bytes", "rollcall_memory_limit_bytes"
GATE = "rollcall_gate_limit_reached"
REFUSALS = ["rollcall_busy_refused_total", "rollcall_memory_refused_total"]
QUEUES = ["rollcall_queue_overflows_total", "rollcall_beats_dropped_total", "rollcall_writes_over_limit_total"]
LOSSES = ["rollcall_events_dropped_total", "rollcall_events_write_failures_total"]
MEMBERS, DISABLED = "rollcall_members", "rollcall_webhooks_disabled"
DROPPED = "rollcall_webhook_events_dropped_total"
SITE_AGE = 'rollcall_site_age_seconds{site="west",namespace="prod"}'
DAY = 86400

USABLE = 'rollcall_service_usable_instances{namespace_id="public",group="G",name="pay"}'

CASES = [
    Case("RollcallNoNodeServes", 1, nodes("up", "0x60", "0x60"), nodes("up", "0x60", "1x60")),
    Case("RollcallNoNodeServes", 1, nodes("rollcall_ready", "0x60", "0x60"), nodes("rollcall_ready", "0x60", "1x60")),
    flag("RollcallNodeDown", 1, "up", 0),
    Case("RollcallNodeDown", 1, {'up{job="prod-rollcall-members"}': "0x60"}, {'up{job="other"}': "0x60"}),
    # Quiet: the third pod is back in time.
    Case(
        "RollcallNodeMissing",
        3,
        nodes(MEMBERS, "3x60", "3x60") | nodes("up", "1x60", "1x60"),
        nodes(MEMBERS, "3x60", "3x60") | nodes("up", "1x60", "1x60") | {'up{instance="c"}': "_x3 1x60"},
    ),
    flag("RollcallNodeNotReady", 2, "rollcall_ready", 0),
    Case("RollcallNotScraped", 5, {'up{job="other"}': "1x60"}, {"up": "0x60"}),
    Case("RollcallMemoryHigh", 5, {MEMORY: "71x60", LIMIT: "100x60"}, {MEMORY: "69x60", LIMIT: "100x60"}),
    Case("RollcallMemoryHigh", 5, {MEMORY: "99x60", LIMIT: "100x60"}, {MEMORY: "99x60", LIMIT: "0x60"}),
    flag("RollcallOverloaded", 5, "rollcall_overloaded", 1),
    *(counter("RollcallRefusesClients", 6, one, *set(REFUSALS) - {one}) for one in REFUSALS),
    *(flag("RollcallDiskFailing", 5, f"rollcall_{name}", 1) for name in ["store_waiting", "copy_failing", "impaired"]),
    *(counter("RollcallJournalLosesEvents", 11, one, *set(LOSSES) - {one}) for one in LOSSES),
    flag("RollcallMemberUnreachable", 5, LINK, 0),
    flag("RollcallListsUnconfirmed", 1, "rollcall_lists_unconfirmed", 1),
    Case("RollcallMemberBehind", 5, {BEHIND: "2000x60", LINK: "1x60"}, {BEHIND: "900x60", LINK: "1x60"}),
    Case("RollcallMemberBehind", 5, {BEHIND: "2000x60", LINK: "1x60"}, {BEHIND: "2000x60", LINK: "0x60"}),
    counter("RollcallMembersDisagree", 6, "rollcall_digests_differed_total"),
    flag("RollcallMemberListsDiffer", 10, "rollcall_member_lists_differ", 1),
    flag("RollcallMemberListsDiffer", 10, "rollcall_member_list_stale", 1),
    flag("RollcallTwoClusters", 2, "rollcall_strangers", 1),
    Case("RollcallIncompleteStart", 1, {GATE: "1x60", LINK: "0x60"}, {GATE: "1x60", LINK: "1x60"}),
    Case(
        "RollcallNoQuorum",
        1,
        nodes("rollcall_replicated_has_leader", "0x60", "0x60"),
        nodes("rollcall_replicated_has_leader", "0x60", "1x60"),
    ),
    flag("RollcallReplicasDiffer", 1, "rollcall_replicated_diverged", 1),
    flag("RollcallStoreProblem", 5, "rollcall_replicated_problems", 1),
    flag("RollcallOldPersistentData", 2, "rollcall_persistent_may_be_old", 1),
    flag("RollcallOldPersistentData", 2, "rollcall_replicated_has_leader", 0),
    # Quiet: one node starts again with nothing; a small cluster shrinks.
    Case(
        "RollcallInstancesVanish",
        3,
        nodes("rollcall_instances", "100 69x60", "100 69x60"),
        nodes("rollcall_instances", "100 0x60", "100 71x60"),
    ),
    Case("RollcallInstancesVanish", 3, {"rollcall_instances": "20 0x60"}, {"rollcall_instances": "19 0x60"}),
    Case("RollcallServiceLosesInstances", 3, {USABLE: "10 4x60"}, {USABLE: "10 5x60"}),
    flag("RollcallMassExpiry", 1, "rollcall_verdicts_held", 1),
    Case(
        "RollcallPushesSlow",
        11,
        {BUCKET(1): "0+90x60", BUCKET(5): "0+100x60", BUCKET("+Inf"): "0+100x60"},
        {BUCKET(1): "0+995x60", BUCKET(5): "0+1000x60", BUCKET("+Inf"): "0+1000x60"},
    ),
    Case(
        "RollcallPushesUnacknowledged",
        11,
        {"rollcall_pushes_timed_out_total": "0+600x60"},
        {"rollcall_pushes_timed_out_total": "0+30x60"},
    ),
    *(counter("RollcallQueuesOverflow", 11, one, *set(QUEUES) - {one}) for one in QUEUES),
    counter("RollcallLimitReached", 6, 'rollcall_above_limit_total{limit="batch"}'),
    Case("RollcallLimitNear", 5, {LIMIT_USED: "0.8x60"}, {LIMIT_USED: "0.79x60"}),
    Case("RollcallHistoryFull", 5, {"rollcall_history_used_ratio": "0.8x60"}, {"rollcall_history_used_ratio": "0.79x60"}),
    flag("RollcallDiskSpaceLow", 5, "rollcall_disk_lacking_bytes", 1),
    flag("RollcallBridgeFailing", 2, "rollcall_bridge_mirror_failing", 1),
    flag("RollcallBridgeFailing", 2, "rollcall_bridge_copy_failing", 1),
    flag("RollcallBridgeIncomplete", 10, "rollcall_bridge_refused_instances", 1),
    flag("RollcallBridgeIncomplete", 10, "rollcall_bridge_held_instances", 1),
    flag("RollcallBridgeIncomplete", 10, "rollcall_bridge_stuck_configurations", 1),
    # Quiet: the site is back in time, and then slow.
    Case("RollcallSiteUnreachable", 2, {SITE_AGE: "16+60x60"}, {SITE_AGE: "16 76 15x60"}),
    flag("RollcallCallsCrossSites", 5, "rollcall_lists_failed_over", 1),
    flag("RollcallWebhookFailing", 15, "rollcall_webhooks_failing", 1),
    # The leader changes meanwhile.
    Case(
        "RollcallWebhookFailing",
        15,
        nodes("rollcall_webhooks_failing", "1x9 0x60", "0x9 1x60"),
        nodes("rollcall_webhooks_failing", "1x9 0x60", "0x10 1x9 0x60"),
    ),
    flag("RollcallRolloutStalled", 5, "rollcall_rollouts_stalled", 1),
    flag("RollcallWebhookQueueStuck", 30, "rollcall_webhook_events_queued", 1),
    Case("RollcallWebhookDisabled", 66, {DISABLED: "0x60 1x60"}, nodes(DISABLED, "1x30 0x90", "0x30 1x90")),
    Case("RollcallWebhookEventsDropped", 1, {DROPPED: "0 1x60"}, {DROPPED: "7x60"}),
    Case("RollcallCertificateExpires", 5, {EXPIRY: f"{13 * DAY}x60"}, {EXPIRY: f"{15 * DAY}x60"}),
    flag("RollcallTlsFilesBroken", 2, "rollcall_tls_files_broken", 1),
    Case(
        "RollcallLoginsDiffer",
        30,
        nodes("rollcall_auth_enabled", "0x60", "1x60"),
        nodes("rollcall_auth_enabled", "0x20 1x40", "1x60"),
    ),
    Case("RollcallTokenExpires", 30, {TOKEN_EXPIRY: f"{13 * DAY}x60"}, {TOKEN_EXPIRY: f"1200x19 {15 * DAY}x60"}),
    Case("RollcallSecretsRefused", 1, {SECRET_REFUSALS: "0 1x60"}, {SECRET_REFUSALS: "7x60"}),
    Case("RollcallSecretsUndecryptable", 2, nodes(UNDECRYPTABLE, "0x60", "3x60"), nodes(UNDECRYPTABLE, "0x60", "3x1 0x60")),
    flag("RollcallTokensRevoked", 2, "rollcall_auth_revoked_clients", 1),
    flag("RollcallApplicationsRefused", 10, "rollcall_auth_refused_clients", 1),
    flag("RollcallProxyFailing", 2, "rollcall_proxy_failing", 1),
    flag("RollcallPeerPortOpen", 30, "rollcall_peer_port_without_secret", 1),
    flag("RollcallPeerPortOpen", 30, "rollcall_cluster_secret_well_known", 1),
    flag("RollcallOldSettingsKept", 1, "rollcall_old_settings_kept", 1),
    Case("RollcallAuditLogFailing", 1, {"rollcall_audit_diverted_total": "0 1x60"}, {"rollcall_audit_diverted_total": "7x60"}),
]

# What the panel "Nodes away" shows for these series.
NODES_AWAY = [
    (0, nodes("up", "1", "1") | nodes("rollcall_ready", "1", "1") | nodes(MEMBERS, "2", "2")),
    (1, nodes("up", "1", "1") | nodes("rollcall_ready", "1", "0") | nodes(MEMBERS, "2", "2")),
    (1, nodes("up", "1", "1") | nodes("rollcall_ready", "1", "1") | nodes(MEMBERS, "3", "3")),
    (2, nodes("up", "0", "0")),
]
