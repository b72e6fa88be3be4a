// The Lua scripts of RedisLocks.

#include "CRedisLocksFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

redis_locks_file redis_locks_lua_acquire = (const unsigned char[]){
#embed "../RedisLocks/Scripts/acquire.lua"
    , 0};

redis_locks_file redis_locks_lua_acquire_batch = (const unsigned char[]){
#embed "../RedisLocks/Scripts/acquire_batch.lua"
    , 0};

redis_locks_file redis_locks_lua_acquire_waiting = (const unsigned char[]){
#embed "../RedisLocks/Scripts/acquire_waiting.lua"
    , 0};

redis_locks_file redis_locks_lua_align = (const unsigned char[]){
#embed "../RedisLocks/Scripts/align.lua"
    , 0};

redis_locks_file redis_locks_lua_boot_record = (const unsigned char[]){
#embed "../RedisLocks/Scripts/boot_record.lua"
    , 0};

redis_locks_file redis_locks_lua_extend = (const unsigned char[]){
#embed "../RedisLocks/Scripts/extend.lua"
    , 0};

redis_locks_file redis_locks_lua_first_start = (const unsigned char[]){
#embed "../RedisLocks/Scripts/first_start.lua"
    , 0};

redis_locks_file redis_locks_lua_forget_run = (const unsigned char[]){
#embed "../RedisLocks/Scripts/forget_run.lua"
    , 0};

redis_locks_file redis_locks_lua_occurrence = (const unsigned char[]){
#embed "../RedisLocks/Scripts/occurrence.lua"
    , 0};

redis_locks_file redis_locks_lua_read_holder = (const unsigned char[]){
#embed "../RedisLocks/Scripts/read_holder.lua"
    , 0};

redis_locks_file redis_locks_lua_read_queue = (const unsigned char[]){
#embed "../RedisLocks/Scripts/read_queue.lua"
    , 0};

redis_locks_file redis_locks_lua_reclaim = (const unsigned char[]){
#embed "../RedisLocks/Scripts/reclaim.lua"
    , 0};

redis_locks_file redis_locks_lua_record_term = (const unsigned char[]){
#embed "../RedisLocks/Scripts/record_term.lua"
    , 0};

redis_locks_file redis_locks_lua_release = (const unsigned char[]){
#embed "../RedisLocks/Scripts/release.lua"
    , 0};

redis_locks_file redis_locks_lua_release_batch = (const unsigned char[]){
#embed "../RedisLocks/Scripts/release_batch.lua"
    , 0};

redis_locks_file redis_locks_lua_restore_job = (const unsigned char[]){
#embed "../RedisLocks/Scripts/restore_job.lua"
    , 0};

redis_locks_file redis_locks_lua_resume = (const unsigned char[]){
#embed "../RedisLocks/Scripts/resume.lua"
    , 0};

redis_locks_file redis_locks_lua_run_id = (const unsigned char[]){
#embed "../RedisLocks/Scripts/run_id.lua"
    , 0};

redis_locks_file redis_locks_lua_scan = (const unsigned char[]){
#embed "../RedisLocks/Scripts/scan.lua"
    , 0};

redis_locks_file redis_locks_lua_ticket_leave = (const unsigned char[]){
#embed "../RedisLocks/Scripts/ticket_leave.lua"
    , 0};

redis_locks_file redis_locks_lua_ticket_reclaim = (const unsigned char[]){
#embed "../RedisLocks/Scripts/ticket_reclaim.lua"
    , 0};

redis_locks_file redis_locks_lua_ticket_renew = (const unsigned char[]){
#embed "../RedisLocks/Scripts/ticket_renew.lua"
    , 0};

redis_locks_file redis_locks_lua_ticket_take = (const unsigned char[]){
#embed "../RedisLocks/Scripts/ticket_take.lua"
    , 0};

redis_locks_file redis_locks_lua_ticket_yield = (const unsigned char[]){
#embed "../RedisLocks/Scripts/ticket_yield.lua"
    , 0};

redis_locks_file redis_locks_lua_part_admission = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/admission.lua"
    , 0};

redis_locks_file redis_locks_lua_part_claims = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/claims.lua"
    , 0};

redis_locks_file redis_locks_lua_part_joining = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/joining.lua"
    , 0};

redis_locks_file redis_locks_lua_part_lanes = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/lanes.lua"
    , 0};

redis_locks_file redis_locks_lua_part_names = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/names.lua"
    , 0};

redis_locks_file redis_locks_lua_part_quarantine = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/quarantine.lua"
    , 0};

redis_locks_file redis_locks_lua_part_queue = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/queue.lua"
    , 0};

redis_locks_file redis_locks_lua_part_reclaim_window = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/reclaim_window.lua"
    , 0};

redis_locks_file redis_locks_lua_part_replies = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/replies.lua"
    , 0};

redis_locks_file redis_locks_lua_part_restart_guard = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/restart_guard.lua"
    , 0};

redis_locks_file redis_locks_lua_part_sequence = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/sequence.lua"
    , 0};

redis_locks_file redis_locks_lua_part_term = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/term.lua"
    , 0};

redis_locks_file redis_locks_lua_part_tickets = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/tickets.lua"
    , 0};

redis_locks_file redis_locks_lua_part_waiters = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/waiters.lua"
    , 0};

redis_locks_file redis_locks_lua_part_taking = (const unsigned char[]){
#embed "../RedisLocks/Scripts/Parts/taking.lua"
    , 0};
