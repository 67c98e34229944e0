// Appended to the recipes of docs/recipes/php.md. It does the same as caller.rb.
function write(int $token): void { file_put_contents(getenv("JOURNAL"), "$token\n", FILE_APPEND); }

ini_set("display_errors", "stderr");
[, $recipe, $ref] = $argv;
if ($recipe === "short") {
    while (fgets(STDIN)) {
        $start = now();
        try {
            with_lock($ref, function ($token, $deadline) use ($start) {
                printf("granted %f %f\n", now() - $start, $deadline - now());
                write($token);
                fgets(STDIN);
                write($token);
            }, (float) $argv[3]);
            echo "released\n";
        } catch (Exception $error) {
            printf("refused %f %s\n", now() - $start, trim($error->getMessage()));
        }
    }
} elseif ($recipe === "long") {
    while_holding($ref, function ($token) {
        echo "granted\n";
        for ($read = [STDIN]; !stream_select($read, $none, $none, 0); $read = [STDIN]) {
            $step = $token();
            usleep(300_000);
            write($step);
        }
    }, "--reason=$argv[3]");
} else {
    foreach (leaders($ref) as $address) echo $address ?? "nobody", "\n";
}
