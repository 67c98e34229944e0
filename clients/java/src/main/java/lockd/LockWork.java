package lockd;

/**
 * Work that runs while a lock is held.
 *
 * @param <T> its result
 * @param <E> the checked exception that it throws, beside InterruptedException
 */
@FunctionalInterface
public interface LockWork<T, E extends Exception> {
    /**
     * Does the work.
     *
     * @param lock the lock, which the client releases afterwards
     * @return the result, which may be null. Lazy work, such as an unfinished future or a stream, is refused.
     * @throws E if the work fails
     * @throws InterruptedException if the thread is interrupted, as it is when the lock is lost
     */
    T run(HeldLock lock) throws E, InterruptedException;
}
