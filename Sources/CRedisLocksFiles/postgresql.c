// The schema and the functions of ReservationsPostgreSQL.

#include "CRedisLocksFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

redis_locks_file redis_locks_postgresql_admit = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/admit.sql"
    , 0};

redis_locks_file redis_locks_postgresql_answers = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/answers.sql"
    , 0};

redis_locks_file redis_locks_postgresql_audit = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/audit.sql"
    , 0};

redis_locks_file redis_locks_postgresql_claim = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/claim.sql"
    , 0};

redis_locks_file redis_locks_postgresql_decide = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/decide.sql"
    , 0};

redis_locks_file redis_locks_postgresql_edit = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/edit.sql"
    , 0};

redis_locks_file redis_locks_postgresql_erase = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/erase.sql"
    , 0};

redis_locks_file redis_locks_postgresql_hold = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/hold.sql"
    , 0};

redis_locks_file redis_locks_postgresql_interface = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/interface.sql"
    , 0};

redis_locks_file redis_locks_postgresql_inventory = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/inventory.sql"
    , 0};

redis_locks_file redis_locks_postgresql_orders = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/orders.sql"
    , 0};

redis_locks_file redis_locks_postgresql_queue = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/queue.sql"
    , 0};

redis_locks_file redis_locks_postgresql_resolve_batch = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/resolve-batch.sql"
    , 0};

redis_locks_file redis_locks_postgresql_row_locks = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/row-locks.sql"
    , 0};

redis_locks_file redis_locks_postgresql_lock_last = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/lock-last.sql"
    , 0};

redis_locks_file redis_locks_postgresql_resolve = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/resolve.sql"
    , 0};

redis_locks_file redis_locks_postgresql_rights = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/rights.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_6 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-6.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_7 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-7.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_8 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-8.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_9 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-9.sql"
    , 0};

redis_locks_file redis_locks_postgresql_seats = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/seats.sql"
    , 0};

redis_locks_file redis_locks_postgresql_triggers = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/triggers.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_10 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-10.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_11 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-11.sql"
    , 0};

redis_locks_file redis_locks_postgresql_schema_12 = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/schema-12.sql"
    , 0};

redis_locks_file redis_locks_postgresql_payments = (const unsigned char[]){
#embed "../ReservationsPostgreSQL/SQL/payments.sql"
    , 0};
