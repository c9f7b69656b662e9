package org.apache.kafka.coordinator.group;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.coordinator.common.runtime.CoordinatorEvent;
import org.apache.kafka.coordinator.common.runtime.CoordinatorEventProcessor;

/** Replaces a broker's thread pools with the calling thread. */
final class SameThread {
    private SameThread() { }

    /** Runs the events of a coordinator, one after another. */
    static final class Events implements CoordinatorEventProcessor {
        private final Deque<CoordinatorEvent> events = new ArrayDeque<>();
        private boolean running;

        @Override
        public void enqueueLast(CoordinatorEvent event) {
            events.addLast(event);
            run();
        }

        @Override
        public void enqueueFirst(CoordinatorEvent event) {
            events.addFirst(event);
            run();
        }

        private void run() {
            if (running) return; // an event that adds another one
            running = true;
            for (CoordinatorEvent event; (event = events.poll()) != null; ) {
                try {
                    event.run();
                } catch (Throwable e) {
                    event.complete(e);
                }
            }
            running = false;
        }

        @Override
        public void close() {
            events.clear();
        }
    }

    /** Runs each task at once. */
    static final class Executor extends AbstractExecutorService {
        private boolean down;

        @Override
        public void execute(Runnable task) {
            task.run();
        }

        @Override
        public void shutdown() {
            down = true;
        }

        @Override
        public List<Runnable> shutdownNow() {
            down = true;
            return List.of();
        }

        @Override
        public boolean isShutdown() {
            return down;
        }

        @Override
        public boolean isTerminated() {
            return down;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return true;
        }
    }
}
