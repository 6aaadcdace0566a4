# Layer 4: membership, failure detector, overlay, topic channels. Sees zstd.
kith_gossip = static_library(
    'kith_gossip',
    files(
        'common/coordinates.c', 'common/clone_check.c', 'common/vivaldi.c', 'common/gossip_ctx.c', 'common/newcomers.c',
        'common/refusal_log.c', 'common/transports.c',
        'detector/detect.c', 'detector/failure_quorum.c',
        'detector/rings.c', 'detector/local_health.c', 'detector/probe_state.c',
        'membership/admit.c', 'membership/rejoin.c', 'membership/tombstone_gc.c', 'membership/rtt_query.c',
        'membership/first_start.c', 'membership/forgery.c', 'membership/hello.c', 'membership/joiner.c', 'membership/member_events.c', 'membership/reap.c',
        'membership/gossip_request.c', 'membership/seeds.c', 'membership/rekey.c', 'membership/peer_keyring.c', 'membership/self_member.c',
        'overlay/nearby.c', 'overlay/neighbours.c', 'overlay/near_search.c',
        'overlay/subs.c',
        'broadcast/forward_queue.c',
        'broadcast/pull_queue.c', 'broadcast/broadcast_dedup.c', 'broadcast/overlay.c', 'broadcast/relay.c', 'broadcast/broadcast.c',
        'broadcast/broadcast_tree.c',
        'topics/topic_routing.c', 'topics/fanout.c', 'topics/interest.c', 'topics/listener.c', 'topics/listener_requests.c',
        'topics/topic_tap.c', 'topics/topic_metrics.c', 'topics/topic_batching.c', 'topics/topic_dedup.c', 'topics/topic_quota.c', 'topics/topics.c',
        'load/load_batch.c', 'load/loadcast.c', 'load/host_map.c',
        'gossip.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_state_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, kith_wire_dep, kith_base_dep, zstd],
)
kith_gossip_dep = declare_dependency(
    link_with: kith_gossip,
    include_directories: kith_inc,
    dependencies: [kith_state_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, kith_wire_dep, kith_base_dep, zstd],
)
