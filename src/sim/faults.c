#include "sim/faults.h"

const char *fault_name(enum fault f)
{
    static const char *const names[FAULT_KINDS] = {
        [FAULT_KILL] = "kill",
        [FAULT_POWER] = "power",
        [FAULT_PAUSE] = "pause",
        [FAULT_PARTITION] = "cut",
        [FAULT_PARTITION_ONE_WAY] = "cut_one_way",
        [FAULT_BLOCK_TRANSPORT] = "close_way",
        [FAULT_REPLACE] = "replace",
        [FAULT_REJOIN] = "anew",
        [FAULT_RESTART] = "restart",
        [FAULT_LOSS] = "loss",
        [FAULT_LATENCY] = "latency",
        [FAULT_RESET] = "break",
        [FAULT_CLOCK] = "clock",
        [FAULT_DISK_SLOW] = "disk_slow",
        [FAULT_DISK_FULL] = "disk_full",
        [FAULT_LOST_WRITES] = "lost_writes",
        [FAULT_EXIT] = "exit",
        [FAULT_UNHEALTHY] = "sick",
        [FAULT_PORT_TAKEN] = "port_taken",
        [FAULT_LEAVE] = "leave",
        [FAULT_SHUTDOWN] = "shutdown",
        [FAULT_WIPE] = "wipe",
        [FAULT_FORGET] = "forget",
        [FAULT_RECREATE] = "recreate",
    };
    return f < FAULT_KINDS ? names[f] : "?";
}
