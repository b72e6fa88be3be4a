# The Swift Package Index builds the API reference from this file. Its Linux image needs libhiredis-dev and libpq-dev:
# see "Publishing the API reference" in RELEASING.md.
version: 1
builder:
  configs:
    - platform: linux
      documentation_targets: [RedisLocks, RedisLocksTesting, Reservations, ReservationsPostgreSQL, ReservationsSQLite]
