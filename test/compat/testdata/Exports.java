import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/** Prints a line for each public class, supertype and member of the package lockd. Its argument is their folder. */
final class Exports {
    private Exports() { }

    public static void main(String[] args) throws IOException, ClassNotFoundException {
        try (var files = Files.list(Path.of(args[0], "lockd"))) {
            for (Path file : files.toList()) {
                String name = "lockd." + file.getFileName().toString().replace(".class", "");
                describe(Class.forName(name, false, Exports.class.getClassLoader()));
            }
        }
    }

    private static void describe(Class<?> type) {
        if (!isPublic(type)) {
            return;
        }
        print(type.getName());
        Arrays.stream(type.getInterfaces()).forEach(each -> print(type.getName() + " implements " + each.getName()));
        for (Class<?> base = type.getSuperclass(); base != null && base != Object.class; base = base.getSuperclass()) {
            print(type.getName() + " extends " + base.getName());
        }
        Arrays.stream(type.getConstructors()).map(Constructor::toGenericString).forEach(Exports::print);
        Arrays.stream(type.getFields()).map(Field::toGenericString).forEach(Exports::print);
        Arrays.stream(type.getMethods()).filter(method -> method.getDeclaringClass() == type)
                .map(Method::toGenericString).forEach(Exports::print);
    }

    private static boolean isPublic(Class<?> type) {
        return type == null || Modifier.isPublic(type.getModifiers()) && isPublic(type.getEnclosingClass());
    }

    private static void print(String line) {
        System.out.println("java " + line.replaceAll("\\b(public|final|synchronized) |java\\.lang\\.", ""));
    }
}
