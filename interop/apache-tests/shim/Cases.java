package shim;

import java.lang.reflect.Method;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.test.api.*;
import org.junit.jupiter.api.extension.*;
import org.junit.platform.engine.UniqueId;

/** Names the cases, skips those that are not wanted, and notes when the body of a test has ended. */
public final class Cases implements ExecutionCondition, InvocationInterceptor {
    private static final Map<String, String> NAMES = new ConcurrentHashMap<>();
    private static final Map<String, Integer> COUNTS = new HashMap<>();

    static synchronized void forget() {
        NAMES.clear();
        COUNTS.clear();
    }

    /**
     * The name, such as "kafka.server.FetchRequestTest#testZStd#2". The cases on combined nodes are numbered apart, as "#c1", because the order
     * of the layouts differs between runs.
     */
    static synchronized String name(String id, String shown) {
        return NAMES.computeIfAbsent(id, key -> {
            var parts = new ArrayList<String>();
            UniqueId.parse(id).getSegments().stream().skip(1).forEach(part -> parts.add(part.getValue().replaceAll("\\(.*|#", "")));
            if (!shown.contains("Type=Raft-")) return String.join("#", parts);
            parts.set(parts.size() - 1, shown.contains("Type=Raft-Combined") ? "c" : "");
            String prefix = String.join("#", parts);
            return prefix + COUNTS.merge(prefix, 1, Integer::sum);
        });
    }

    /** Whether the case runs on combined nodes, and its test has the same case with separate controllers. */
    private static boolean isRepeatedOnCombinedNodes(ExtensionContext context) {
        if (!context.getDisplayName().contains("Type=Raft-Combined")) return false;
        Method method = context.getRequiredTestMethod();
        var defaults = context.getRequiredTestClass().getAnnotation(ClusterTestDefaults.class);
        var several = method.getAnnotation(ClusterTests.class);
        var tests = several != null ? several.value() : method.getAnnotationsByType(ClusterTest.class);
        boolean isBothByDefault = defaults == null || defaults.types().length == 2;
        return tests.length > 0 && Arrays.stream(tests).allMatch(test -> test.types().length == 2 || test.types().length == 0 && isBothByDefault);
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        boolean isSkipped = Worker.SKIPPED.contains(name(context.getUniqueId(), context.getDisplayName())) || isRepeatedOnCombinedNodes(context);
        return isSkipped ? ConditionEvaluationResult.disabled("skipped") : ConditionEvaluationResult.enabled("");
    }

    @Override
    public void interceptTestMethod(Invocation<Void> test, ReflectiveInvocationContext<Method> method, ExtensionContext context) throws Throwable {
        try {
            test.proceed();
        } finally {
            Results.isInTest = false;
        }
    }

    @Override
    public void interceptTestTemplateMethod(Invocation<Void> test, ReflectiveInvocationContext<Method> method, ExtensionContext context) throws Throwable {
        interceptTestMethod(test, method, context);
    }
}
