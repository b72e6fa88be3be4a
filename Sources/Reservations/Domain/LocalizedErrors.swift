#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

// Without these, `localizedDescription` is "The operation could not be completed".

extension ReservationError: LocalizedError {
    /// The error's `description`, which Foundation then uses as its `localizedDescription`.
    public var errorDescription: String? { description }
}

extension StoreError: LocalizedError {
    /// The error's `description`, which Foundation then uses as its `localizedDescription`.
    public var errorDescription: String? { description }
}

extension QueueError: LocalizedError {
    /// The error's `description`, which Foundation then uses as its `localizedDescription`.
    public var errorDescription: String? { description }
}
