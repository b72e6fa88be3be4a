// Released programs find these types, and `withFence`, through this module.
@_exported import struct RedisLocks.Fence
@_exported import struct RedisLocks.StaleFence
