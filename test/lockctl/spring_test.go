package lockctl

import (
	"os"
	"os/exec"
	"testing"

	"lockd/test/real"
)

// springInstance starts the page's job as @EnableScheduling does, which Debian's Spring cannot load.
const springInstance = `class Instance {
	public static void main(String[] args) {
		var context = new org.springframework.context.annotation.AnnotationConfigApplicationContext();
		context.getBeanFactory().registerSingleton("lockd", lockd.LockdClient.create());
		context.register(org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor.class);
		context.register(Jobs.class);
		context.refresh();
	}
}`

// springCheck starts a second instance after the first has done the job and released the lock.
const springCheck = `
	instance() {
		exec 3< <(exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC Instance 2>>log)
		instances+=($!)
		read -r line <&3; [[ $line == $1 ]] || { echo "an instance says: $line"; cat log; }
	}
	instance 'reporting with token 1'
	await 'lockctl history jobs/report | grep released'
	instance 'skipping: occupied: jobs/report is blocked until * minHold *'
	kill "${instances[@]}"`

// The page's second block needs ShedLock, which Debian does not have.
func testSpring(t *testing.T, page string) {
	if _, err := os.Stat("/usr/share/java/spring3-context.jar"); err != nil {
		t.Skip("Spring is not installed: see `make recipes`")
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	classes := t.TempDir()
	classPath := "export CLASSPATH=" + classes +
		"$(printf ':/usr/share/java/%s.jar' jackson-core commons-logging spring3-{aop,beans,context,core,expression})"
	compile := exec.CommandContext(t.Context(), "bash", "-ec", classPath+`
		echo "$1" >Jobs.java; echo "$2" >Instance.java
		javac -J-XX:TieredStopAtLevel=1 -encoding UTF-8 -d . *.java "$0"/clients/java/src/main/java/lockd/*.java`,
		real.Root(), real.Blocks(string(text))[0].Text, springInstance)
	compile.Dir = classes
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	runSteps(t, real.Start(t, binaries, 1), shellSteps(classPath+springCheck))
}
