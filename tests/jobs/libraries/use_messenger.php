<?php
// The Redis transport of Symfony Messenger. An application has the DSN in config/packages/messenger.yaml.
// The braces make the stream's name a hash tag. Each worker needs its own consumer name.
require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';

use Symfony\Component\Messenger\Bridge\Redis\Transport\RedisTransportFactory;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;

$dsn = 'redis://127.0.0.1:' . getenv('PORT') . '/{mail}/workers/' . getmypid() . '?delete_after_ack=true';
$transport = (new RedisTransportFactory)->createTransport($dsn, [], new PhpSerializer);

while ($argv[1] === 'work') {
    $envelopes = $transport->get();
    foreach ($envelopes as $envelope) {
        echo "ran {$envelope->getMessage()->number}.\n";
        $transport->ack($envelope);
    }
    if (!$envelopes) usleep(100_000);
}
while ([$number, $delay] = fscanf(STDIN, '%d %d')) {
    $transport->send(new Envelope((object) ['number' => $number], [new DelayStamp($delay * 1000)]));
    echo "queued $number.\n";
}
