package lockd;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/** Reads the body of a node's answer up to a limit, and nothing of any other server's. */
final class AnswerReader implements HttpResponse.BodySubscriber<String> {
    static final int MAX_BYTES = 8 << 20;
    private static final String NODE_HEADER = "Lockd-Node";

    private final boolean isFromNode;
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final CompletableFuture<String> body = new CompletableFuture<>();
    private Flow.Subscription subscription;

    AnswerReader(HttpResponse.ResponseInfo head) {
        isFromNode = head.headers().firstValue(NODE_HEADER).isPresent();
    }

    /** Throws unless the answer comes from a node. */
    static void check(HttpResponse<String> answer) throws IOException {
        if (!isFromNode(answer)) {
            throw new IOException("status " + answer.statusCode() + " from something that is not lockd");
        }
    }

    static boolean isFromNode(HttpResponse<String> answer) {
        return answer.headers().firstValue(NODE_HEADER).isPresent();
    }

    @Override
    public CompletionStage<String> getBody() {
        return body;
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
        subscription = started;
        if (isFromNode) {
            subscription.request(Long.MAX_VALUE);
        } else {
            body.complete("");
            subscription.cancel();
        }
    }

    @Override
    public void onNext(List<ByteBuffer> buffers) {
        for (ByteBuffer buffer : buffers) {
            byte[] part = new byte[buffer.remaining()];
            buffer.get(part);
            bytes.writeBytes(part);
        }
        if (bytes.size() > MAX_BYTES) {
            onError(new IOException("the answer is too long"));
            subscription.cancel();
        }
    }

    @Override
    public void onError(Throwable error) {
        body.completeExceptionally(error);
    }

    @Override
    public void onComplete() {
        body.complete(bytes.toString(StandardCharsets.UTF_8));
    }
}
