package org.apache.kafka.coordinator.group;

import java.lang.reflect.Field;
import java.security.Provider;
import java.security.SecureRandomSpi;
import java.util.Random;

/** A provider of "secure" random numbers from a seed, so that Kafka gives members the same ids each time. */
public final class SeededRandom extends Provider {
    static final Random random = new Random();

    SeededRandom() {
        super("SeededRandom", "1", "random numbers from a seed");
        put("SecureRandom.Seeded", Source.class.getName());
    }

    /** Fixes the iteration order of Set.of and Map.of, which Java randomizes at startup. */
    static void fixOrderOfImmutableCollections() throws ReflectiveOperationException {
        var type = Class.forName("sun.misc.Unsafe"); // a direct reference causes a compiler warning
        var instance = type.getDeclaredField("theUnsafe");
        instance.setAccessible(true);
        var unsafe = instance.get(null);
        var collections = Class.forName("java.util.ImmutableCollections");
        for (var name : new String[] {"SALT32L", "REVERSE"}) {
            var field = collections.getDeclaredField(name);
            boolean isLong = field.getType() == long.class;
            Object value = isLong ? (Object) 1L : (Object) false;
            type.getMethod(isLong ? "putLong" : "putBoolean", Object.class, long.class, isLong ? long.class : boolean.class).invoke(unsafe,
                type.getMethod("staticFieldBase", Field.class).invoke(unsafe, field),
                type.getMethod("staticFieldOffset", Field.class).invoke(unsafe, field), value);
        }
    }

    /** The implementation, which java.security instantiates by name. */
    public static final class Source extends SecureRandomSpi {
        @Override
        protected void engineSetSeed(byte[] seed) { }

        @Override
        protected void engineNextBytes(byte[] bytes) {
            random.nextBytes(bytes);
        }

        @Override
        protected byte[] engineGenerateSeed(int count) {
            return new byte[count];
        }
    }
}
