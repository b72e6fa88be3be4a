@_spi(Redislock) import RedisLocks

extension Duration {
    /// The value of `--wait forever`.
    package static let forever: Duration = .seconds(100 * 365 * 86_400)
}

extension Wait {
    /// Unlike `upTo`, this keeps what is left of ``Duration/forever`` unlimited.
    static func lasting(_ duration: Duration) -> Wait { duration > .forever / 2 ? .forever : .upTo(duration) }
}
