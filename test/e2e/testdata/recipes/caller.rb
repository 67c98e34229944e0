# Appended to the recipes of docs/HTTP.md. caller.php does the same. The work appends its token to the file JOURNAL.
$stdout.sync = true

def write(token) = File.write(ENV.fetch("JOURNAL"), "#{token}\n", mode: "a")

case ARGV
in ["short", ref, wait] # one call for each line of input; it says how it ended, and after how many seconds
  while $stdin.gets
    start = now
    begin
      with_lock(ref, Integer(wait)) do |token, deadline|
        puts "granted #{now - start} #{deadline - now}"
        write(token)
        $stdin.gets
        write(token)
      end
      puts "released"
    rescue RuntimeError => error
      puts "refused #{now - start} #{error}"
    end
  end
in ["long", ref, address] # works until there is input
  while_holding(ref, "--reason=#{address}") do |token|
    puts "granted"
    until $stdin.wait_readable(0)
      step = token.call
      sleep 0.3
      write(step)
    end
  end
in ["follow", ref]
  each_leader(ref) { puts _1 || "nobody" }
end
