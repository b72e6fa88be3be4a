// Programs written for earlier releases import these types, and `withFence`, through this module.
@_exported import struct RedisLocks.Fence
@_exported import struct RedisLocks.StaleFence
