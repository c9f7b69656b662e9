package org.apache.kafka.coordinator.group;

import java.util.Comparator;
import java.util.PriorityQueue;
import org.apache.kafka.server.util.timer.Timer;
import org.apache.kafka.server.util.timer.TimerTask;
import org.apache.kafka.server.util.timer.TimerTaskEntry;

/** The timers of all coordinators. Timers with the same deadline fire in the order in which they were set. */
final class VirtualTimer implements Timer {
    private record Entry(long at, long number, TimerTaskEntry task) { }

    private final PriorityQueue<Entry> queue =
        new PriorityQueue<>(Comparator.comparingLong(Entry::at).thenComparingLong(Entry::number));
    private final VirtualClock clock;
    private long added;

    VirtualTimer(VirtualClock clock) {
        this.clock = clock;
    }

    @Override
    public void add(TimerTask task) {
        long at = clock.milliseconds() + task.delayMs;
        queue.add(new Entry(at, added++, new TimerTaskEntry(task, at)));
    }

    /** Runs a task after a delay in milliseconds. */
    void after(long ms, Runnable run) {
        add(new TimerTask(ms) {
            @Override
            public void run() {
                run.run();
            }
        });
    }

    /** Returns when the next timer fires, or -1 if none is set. */
    long next() {
        while (!queue.isEmpty() && queue.peek().task.cancelled()) queue.poll();
        return queue.isEmpty() ? -1 : queue.peek().at;
    }

    void fireNext() {
        queue.poll().task.timerTask.run();
    }

    @Override
    public boolean advanceClock(long ms) {
        throw new UnsupportedOperationException("the simulation fires timers itself");
    }

    @Override
    public int size() {
        return queue.size();
    }

    @Override
    public void close() { } // shared, so one coordinator must not cancel the timers of the others
}
