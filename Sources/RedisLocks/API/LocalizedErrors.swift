#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

// Without these, `localizedDescription` is "The operation could not be completed".

extension StaleFence: LocalizedError {
    /// The error's `description`, which Foundation then uses as its `localizedDescription`.
    public var errorDescription: String? { description }
}

extension LockError: LocalizedError {
    /// The error's `description`, which Foundation then uses as its `localizedDescription`.
    public var errorDescription: String? { description }
}
