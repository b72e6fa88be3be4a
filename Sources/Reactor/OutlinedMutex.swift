import Synchronization

/// A `Mutex` whose locking is never inlined, which makes it safe to use from async code.
///
/// On Linux, a `Mutex` reads its owner's thread id from a thread-local variable. The optimizer may compute that variable's
/// address only once in an async function, although the function can move to another thread at each `await`. Unlocking a
/// contended mutex then ends the process.
@usableFromInline
package struct OutlinedMutex<Value: ~Copyable>: ~Copyable, Sendable {
    @usableFromInline let mutex: Mutex<Value>

    @inlinable
    package init(_ value: consuming sending Value) {
        mutex = Mutex(value)
    }

    /// This method is `@inlinable` only so that other modules can specialize it.
    @inlinable @inline(never)
    package borrowing func withLock<Result: ~Copyable, Failure: Error>(
        _ body: (inout sending Value) throws(Failure) -> sending Result
    ) throws(Failure) -> sending Result {
        try mutex.withLock(body)
    }
}
