unit_modules = [
    'common/coordinates', 'common/clone_check', 'common/vivaldi', 'common/newcomers', 'common/refusal_log',
    'common/transports',
    'detector/detect', 'detector/failure_quorum', 'detector/rings', 'detector/local_health', 'detector/probe_state',
    'membership/admit', 'membership/tombstone_gc', 'membership/hello', 'membership/joiner', 'membership/member_events',
    'membership/forgery', 'membership/reap', 'membership/rekey', 'membership/gossip_request',
    'overlay/nearby', 'overlay/neighbours', 'overlay/near_search',
    'broadcast/overlay', 'broadcast/relay', 'broadcast/broadcast', 'broadcast/broadcast_tree',
    'topics/fanout', 'topics/topic_metrics', 'topics/topic_batching', 'topics/topic_dedup', 'topics/topics',
    'load/loadcast',
]
unit_sources = files('cluster.c', 'cluster_life.c', 'cluster_net.c', 'cluster_see.c', 'view.c')
