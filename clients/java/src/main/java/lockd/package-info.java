/**
 * The client for lockd, a replicated lock service. Start reading at {@link lockd.LockdClient}.
 *
 * <p>The client renews its locks, moves on when a node fails, and reports a loss before another run can get the lock.
 * After a break or a long pause, only the fencing token protects your data: store it there before your first read,
 * and send it with each write.
 *
 * <p>All threads of the client are daemons, and {@link lockd.LockdClient#close} stops them. Warnings go to the
 * {@link java.lang.System.Logger} named {@code lockd}.
 */
package lockd;
