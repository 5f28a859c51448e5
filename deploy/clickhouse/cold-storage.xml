<!-- The storage policy `tiered` for a ClickHouse server: its own disk, and a bucket of S3 as the volume `cold`.
     Put this file into /etc/clickhouse-server/config.d/. See docs/operate/cold-storage.md. -->
<clickhouse>
    <storage_configuration>
        <disks>
            <s3>
                <type>s3</type>
                <!-- Such as https://BUCKET.s3.REGION.amazonaws.com/server-1/. Each server needs its own path. -->
                <endpoint from_env="S3_ENDPOINT"/>
                <region from_env="S3_REGION"/>
                <access_key_id from_env="S3_ACCESS_KEY_ID"/>
                <secret_access_key from_env="S3_SECRET_ACCESS_KEY"/>
                <use_environment_credentials>false</use_environment_credentials>
                <skip_access_check>true</skip_access_check>
                <!-- ClickHouse cannot stop a query that waits for S3. By default, it tries 500 times. -->
                <s3_retry_attempts>2</s3_retry_attempts>
                <s3_max_single_read_retries>1</s3_max_single_read_retries>
                <request_timeout_ms>5000</request_timeout_ms>
            </s3>
        </disks>
        <policies>
            <tiered>
                <volumes>
                    <default>
                        <disk>default</disk>
                    </default>
                    <cold>
                        <disk>s3</disk>
                        <!-- Inserts of old data do not wait for S3. -->
                        <perform_ttl_move_on_insert>false</perform_ttl_move_on_insert>
                    </cold>
                </volumes>
                <!-- By default, parts of any age move when less than 10 % of the local disk is free. -->
                <move_factor>0</move_factor>
            </tiered>
        </policies>
    </storage_configuration>
</clickhouse>
