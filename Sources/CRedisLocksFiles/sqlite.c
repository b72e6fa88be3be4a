// The schema of ReservationsSQLite.

#include "CRedisLocksFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

redis_locks_file redis_locks_sqlite_schema_5 = (const unsigned char[]){
#embed "../ReservationsSQLite/SQL/schema-5.sql"
    , 0};

redis_locks_file redis_locks_sqlite_schema_6 = (const unsigned char[]){
#embed "../ReservationsSQLite/SQL/schema-6.sql"
    , 0};

redis_locks_file redis_locks_sqlite_schema_7 = (const unsigned char[]){
#embed "../ReservationsSQLite/SQL/schema-7.sql"
    , 0};

redis_locks_file redis_locks_sqlite_schema_8 = (const unsigned char[]){
#embed "../ReservationsSQLite/SQL/schema-8.sql"
    , 0};

redis_locks_file redis_locks_sqlite_schema_9 = (const unsigned char[]){
#embed "../ReservationsSQLite/SQL/schema-9.sql"
    , 0};

redis_locks_file redis_locks_sqlite_schema_10 = (const unsigned char[]){
#embed "../ReservationsSQLite/SQL/schema-10.sql"
    , 0};
