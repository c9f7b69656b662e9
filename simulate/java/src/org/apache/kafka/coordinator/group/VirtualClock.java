package org.apache.kafka.coordinator.group;

import java.util.function.Supplier;
import org.apache.kafka.common.utils.Time;

/** The virtual time, which the Go process sets. */
final class VirtualClock implements Time {
    private long now;

    VirtualClock(long now) {
        this.now = now;
    }

    void moveTo(long ms) {
        now = Math.max(now, ms);
    }

    @Override
    public long milliseconds() {
        return now;
    }

    @Override
    public long nanoseconds() {
        return now * 1_000_000;
    }

    @Override
    public void sleep(long ms) {
        throw new UnsupportedOperationException("nothing here may wait");
    }

    @Override
    public void waitObject(Object object, Supplier<Boolean> condition, long deadlineMs) {
        throw new UnsupportedOperationException("nothing here may wait");
    }
}
