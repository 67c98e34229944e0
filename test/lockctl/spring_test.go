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
	instance 'skipping: occupied: jobs/report is blocked until * min-hold *'
	kill "${instances[@]}"`

// springShutdown sends SIGTERM during a job. The lock must stay until the job reads a line and stops.
const springShutdown = `
	hear() { read -r line <&3; [[ $line == $1 ]] || { echo "want $1, and the job says: $line"; cat log; }; }
	mkfifo input; exec 4<>input
	terminate() {
		exec 3< <(exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC Shutdown "$1" <input 2>>log)
		local pid=$!
		hear working
		kill $pid
		hear "$2"
		lockctl run --wait 1s jobs/slow -- echo "$1: a second run has started" 2>/dev/null
		(($? == 75)) || echo "$1: the lock was not occupied"
		echo >&4
		hear "$3"
		cat <&3 >/dev/null
		lockctl run --wait 0s jobs/slow -- true 2>>log || echo "$1: the lock has stayed"
	}
	terminate client-first 'told to stop' 'interrupted: true'
	terminate scheduler-first 'the scheduler waits' 'interrupted: false'`

// The page's second block needs ShedLock, which Debian does not have.
func testSpring(t *testing.T, page string) {
	if _, err := os.Stat("/usr/share/java/spring3-context.jar"); err != nil {
		skipMissing(t, "Spring")
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	classes := t.TempDir()
	classPath := "export CLASSPATH=" + classes +
		"$(printf ':/usr/share/java/%s.jar' commons-logging spring3-{aop,beans,context,core,expression})"
	compile := exec.CommandContext(t.Context(), "bash", "-ec", classPath+`
		echo "$1" >Jobs.java; echo "$2" >Instance.java
		javac -J-XX:TieredStopAtLevel=1 -encoding UTF-8 -d . *.java "$0"/clients/java/src/main/java/lockd/*.java \
			"$0"/clients/java/src/test/spring/*.java`,
		real.Root(), real.Blocks(string(text))[0].Text, springInstance)
	compile.Dir = classes
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	runSteps(t, real.Start(t, binaries, 1), shellSteps(classPath+springCheck+springShutdown))
}
